#!/usr/bin/python
"""Chooses the paths for a unit's ReadWritePaths= or InaccessiblePaths=.

systemd examines each such path before it starts the service, and blocks if the path is on a share that hangs. It does
not examine the mounts below a path. So the unit names the directory above a share, if that holds nothing else.

A share that is hidden inside a writable directory has no such parent. The unit then binds that directory without the
mounts below it, and binds the other mounts again. So systemd finds only the share's empty mount point.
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
  writable: {type: list, elements: str, default: [], description: Directories in which the paths are to be hidden.}
"""

SHARES = ("nfs", "fuse", "ceph", "cifs", "autofs")


def main():
    module = AnsibleModule(supports_check_mode=True, argument_spec={
        "paths": {"type": "list", "elements": "str"},
        "keep": {"type": "list", "elements": "str"},
        "writable": {"type": "list", "elements": "str", "default": []},
    })
    lines = pathlib.Path("/proc/mounts").read_text(errors="replace").splitlines()
    types = {pathlib.Path(line.split()[1]): line.split()[2] for line in lines}
    keep = [pathlib.Path(form(path)) for path in module.params["keep"] for form in (str, os.path.realpath)]

    def mount_of(path):
        return next(place for place in (path, *path.parents) if place in types)

    mounts = {path: mount_of(pathlib.Path("/", path)) for path in module.params["paths"]}

    shares = {mount for mount in mounts.values() if types[mount].startswith(SHARES)} - set(map(mount_of, keep))
    binds, left_out = [], set()
    for directory in sorted(set(map(pathlib.Path, module.params["writable"]))):
        below = {mount for mount in types
                 if directory in mount.parents and mount_of(mount.parent) == mount_of(directory)}
        if below & shares:
            left_out |= below & shares
            binds += [f"{directory}:{directory}:norbind"] + [f"-{mount}" for mount in sorted(below - shares)]

    def choose(path):
        mount = mounts[path]
        if mount in left_out:
            return str(mount)
        if set(mount.parent.iterdir()) <= set(mounts.values()) and not any(mount.parent in one.parents for one in keep):
            return str(mount.parent)
        if types[mount].startswith("nfs"):
            module.warn(f"The service cannot start while {mount} hangs, because {mount.parent} has other uses. "
                        "Mount the node's shares in a directory of their own.")
        return path

    module.exit_json(changed=False, paths=list(dict.fromkeys(map(choose, mounts))), binds=binds)


if __name__ == "__main__":
    main()
