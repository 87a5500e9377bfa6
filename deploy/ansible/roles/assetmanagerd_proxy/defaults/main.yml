---
assetmanagerd_proxy_port: 8093
assetmanagerd_proxy_members_group: assetmanagerd
assetmanagerd_proxy_api_port: "{{ assetmanagerd_api_port | default(8083) }}"
assetmanagerd_proxy_tls: "{{ assetmanagerd_tls_mode | default('spiffe') in ['file', 'managed'] }}"
assetmanagerd_proxy_tls_source: "{{ assetmanagerd_tls_source | default(inventory_dir ~ '/tls') }}"
