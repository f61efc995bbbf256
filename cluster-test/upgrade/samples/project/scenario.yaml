steps:
  - apply: app.yaml
