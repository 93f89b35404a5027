# rules.yml
