# shipping.yml
