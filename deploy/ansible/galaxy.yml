---
namespace: assetmanagerd
name: cluster
version: 2.4.0
readme: README.md
authors:
  - The assetmanagerd authors
description: Installs, upgrades, repairs and restores clusters of assetmanagerd.
license:
  - Apache-2.0
tags:
  - infrastructure
  - storage
repository: https://github.com/assetmanagerd/assetmanagerd
build_ignore:
  - tests
  - .ansible
