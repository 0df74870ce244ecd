# The recommended deployment, as in configs/recommended. Install a new release with --values and this file.
# These are not the chart's defaults, because an upgrade would then change them for existing releases. values.yaml
# describes them.

strictMode: true
redisVersion: 7.4.0

# This has no effect without sites.name.
sites:
  forwardPubSub: true

monitoring:
  auth:
    enabled: true
