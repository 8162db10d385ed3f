# Prometheus configuration for a cluster with TLS and users. Set the targets, and put these files next to it:
#   alerts.yml     from this folder
#   ca.pem         the cluster's certs/ca.pem
#   fulcrum.token  the output of `fulcrum user add prometheus --read unused/`, for a prefix without keys
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - alerts.yml

scrape_configs:
  # alerts.yml refers to this job name.
  - job_name: fulcrum
    scheme: https
    tls_config:
      ca_file: ca.pem
    authorization:
      credentials_file: fulcrum.token
    static_configs:
      # Each node's host, as in the cluster file, and its HTTP port. Update the list when the members change.
      - targets: ['10.0.0.1:7501', '10.0.0.2:7501', '10.0.0.3:7501']
        labels:
          cluster: shop
