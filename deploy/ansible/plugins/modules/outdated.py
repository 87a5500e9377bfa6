#!/usr/bin/python
"""Finds what has changed since a service's process started."""
import contextlib
import os
import pathlib
import re

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: outdated
short_description: Finds what has changed since a service's process started
description: Only for the roles of this collection.
author: The assetmanagerd authors
options:
  unit: {type: str, description: The service.}
  files: {type: list, elements: str, description: What it reads at its start besides its package and its unit.}
"""


def main():
    module = AnsibleModule(supports_check_mode=True, argument_spec={
        "unit": {"type": "str"},
        "files": {"type": "list", "elements": "str"},
    })

    def output(*command):
        return module.run_command(list(command), check_rc=True, environ_update={"LC_ALL": "C", "TZ": "UTC"})[1].strip()

    def unit(name):
        return output("systemctl", "show", "--value", "--property", name, module.params["unit"])

    started = int(output("date", "--date", unit("ExecMainStartTimestamp") or "@0", "+%s"))
    files = module.params["files"] + ["/var/lib/dpkg/info/assetmanagerd.list"] + unit("DropInPaths").split()
    reasons = [file for file in files if os.path.exists(file) and os.path.getmtime(file) > started + 1]
    process = pathlib.Path("/proc", unit("MainPID"))
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it does not run
        if os.readlink(process / "exe").endswith(" (deleted)"):
            reasons.append("java")
        held = int(re.search(r"CapAmb:\s*(\w+)", (process / "status").read_text())[1], 16)
        wanted = unit("AmbientCapabilities").split()
        numbers = re.findall(r"\d+", output("systemd-analyze", "capability", *wanted)) if wanted else []
        if any(not held >> int(number) & 1 for number in numbers):
            reasons.append("capabilities")
    module.exit_json(changed=False, reasons=reasons)


if __name__ == "__main__":
    main()
