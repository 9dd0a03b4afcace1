# Prometheus for the compose file: three nodes under the job name that rules and dashboard expect.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [martlet.rules.yml]

scrape_configs:
  - job_name: martlet
    # Once the cluster has tokens, create one in this folder, let Prometheus' user read it,
    # and enable the line below: martlet token create prometheus --role monitor --file martlet.token
    # authorization: { credentials_file: martlet.token }
    static_configs:
      - targets: ["martlet-1:7171", "martlet-2:7171", "martlet-3:7171"]
  - job_name: prometheus
    static_configs:
      - targets: ["localhost:9090"]
