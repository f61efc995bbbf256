# Scrapes one keelson cluster. It works in the folder keelson-monitoring of a data directory, which
# has the files that it names. keelson replaces that copy, so keep your changes elsewhere.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: keelson
    file_sd_configs:
      - files: [targets.json]
        # A restore replaces the folder, which ends Prometheus' watch of it.
        refresh_interval: 10s
    tls_config:
      ca_file: ca.crt
      cert_file: client.pem
      key_file: client.pem
