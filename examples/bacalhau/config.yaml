# One Bacalhau node that runs WASM jobs, and reads and publishes through a Holdfast peer's proxy.
Orchestrator:
  Enabled: true
  Host: 127.0.0.1
Compute:
  Enabled: true
  Orchestrators: [nats://127.0.0.1:4222]
API:
  Host: 127.0.0.1
DisableAnalytics: true
UpdateConfig:
  Interval: 0s
JobAdmissionControl:
  RejectNetworkedJobs: true # the proxy needs no credentials, so jobs must not reach it
Engines:
  Disabled: [docker]
InputSources:
  Disabled: [s3, urlDownload]
  Types:
    IPFS:
      Endpoint: /ip4/127.0.0.1/tcp/9095
Publishers:
  Disabled: [s3, s3managed, local] # local listens on all interfaces
  Types:
    IPFS:
      Endpoint: /ip4/127.0.0.1/tcp/9095
ResultDownloaders:
  Disabled: [s3, s3PreSigned, urlDownload]
  Types:
    IPFS:
      Endpoint: /ip4/127.0.0.1/tcp/9095
