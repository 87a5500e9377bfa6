---
argument_specs:
  main:
    short_description: A local address behind which there always is a node of assetmanagerd
    description:
      - For clients that know one address. Their connections go to the node of their own host, and while that is not ready, to another one.
      - Bytes are passed on as they are, so that TLS and the identity of the client stay between client and node.
    options:
      assetmanagerd_proxy_port:
        description: Port on 127.0.0.1 that clients connect to.
        type: int
        default: 8093
      assetmanagerd_proxy_members_group:
        description: The inventory group of the nodes.
        type: str
        default: assetmanagerd
      assetmanagerd_proxy_api_port:
        description: Port of the nodes' API.
        type: int
        default: 8083
      assetmanagerd_proxy_tls:
        description:
          - Whether nodes are asked for their health over TLS, with C(proxy.crt) and C(proxy.key). Such a certificate needs no role.
          - Otherwise, with SPIFFE, it counts whether a node takes connections, and whether the node of the same host is stopping.
        type: bool
      assetmanagerd_proxy_tls_source:
        description: A directory on the controller with C(ca.crt), C(proxy.crt) and C(proxy.key).
        type: path
