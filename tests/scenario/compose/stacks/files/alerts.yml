# alerts.yml
