---
galaxy_info:
  role_name: assetmanagerd_agent
  namespace: assetmanagerd
  author: The assetmanagerd authors
  description: The agent of assetmanagerd on a VM host
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions:
        - bookworm
  galaxy_tags:
    - storage
dependencies: []
