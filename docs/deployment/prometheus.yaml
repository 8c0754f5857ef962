# Prometheus for one member: prometheus --config.file=docs/deployment/prometheus.yaml
# A dead chain or member is noticed after 20 s at most; these intervals and those of the rules add 7 s.
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: ledgerfed # the alert ServerAway watches this name
    scrape_interval: 5s
    static_configs:
      - targets: ["127.0.0.1:8080"] # the node's dashboard (see page.port in its directory), or `ledgerfed serve`
