#!/usr/bin/python
"""Chooses the paths for a unit's ReadWritePaths= or InaccessiblePaths=.

systemd examines each such path before it starts the service, and blocks if the path is on a share that hangs. It does
not examine the mounts below a path. So the unit names the directory above a share, if that holds nothing else.
"""
import os
import pathlib

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: sandbox_paths
short_description: Replaces paths on shares with the directory above their mount points
description: Only for the roles of this collection.
author: The assetmanagerd authors
options:
  paths: {type: list, elements: str, description: The paths that the unit has to cover.}
  keep: {type: list, elements: str, description: Paths that a replacement must not cover.}
"""


def main():
    module = AnsibleModule(supports_check_mode=True, argument_spec={
        "paths": {"type": "list", "elements": "str"},
        "keep": {"type": "list", "elements": "str"},
    })
    lines = pathlib.Path("/proc/mounts").read_text(errors="replace").splitlines()
    types = {pathlib.Path(line.split()[1]): line.split()[2] for line in lines}
    keep = [pathlib.Path(form(path)) for path in module.params["keep"] for form in (str, os.path.realpath)]

    def mount_of(path):
        return next(place for place in (path, *path.parents) if place in types)

    mounts = {path: mount_of(pathlib.Path("/", path)) for path in module.params["paths"]}

    def choose(path):
        mount = mounts[path]
        if set(mount.parent.iterdir()) <= set(mounts.values()) and not any(mount.parent in one.parents for one in keep):
            return str(mount.parent)
        if types[mount].startswith("nfs"):
            module.warn(f"The service cannot start while {mount} hangs, because {mount.parent} has other uses. "
                        "Mount the node's shares in a directory of their own.")
        return path

    module.exit_json(changed=False, paths=list(dict.fromkeys(map(choose, mounts))))


if __name__ == "__main__":
    main()
