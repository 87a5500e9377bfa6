#!/usr/bin/python
"""Tries a package and options on a host, without changing the host."""
import contextlib
import fnmatch
import pathlib
import re
import shutil
import tempfile

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: preflight
short_description: Tries a package and options before they replace a host's own
description: Only for the roles of this collection.
author: The assetmanagerd authors
options:
  package_file: {type: str, description: The wanted package on the host. Empty if it comes from apt.}
  package_version: {type: str, description: The version to take from apt.}
  installs: {type: bool, description: Whether the wanted package is about to be installed.}
  allow_older: {type: bool, description: Whether it may be older than the host's or the cluster's.}
  cluster_versions: {type: list, elements: str, description: The versions on the other nodes.}
  unit: {type: str, description: The service whose options these are.}
  options: {type: str, description: The text of its new file of options.}
  secrets: {type: dict, description: The texts of the new files in the directory of secrets.}
  store: {type: str, choices: [unchecked, readable, own], description: What the blob store must be.}
"""

SECRETS = "/etc/assetmanagerd/secrets"
OPTION_FILES = ("/etc/assetmanagerd/assetmanagerd.env", "/etc/assetmanagerd/agent.env")
LAUNCHER = "/usr/lib/assetmanagerd/assetmanagerd"
USAGE, CONFLICT = 2, 5


class Preflight:
    def __init__(self, module, cleanup):
        self.module = module
        self.given = module.params
        self.cleanup = cleanup

    def run(self, *command, **options):
        return self.module.run_command(list(command), expand_user_and_vars=False, **options)

    def output(self, *command, **options):
        return self.run(*command, check_rc=True, **options)[1].strip()

    def directory(self, parent):
        """A temporary directory that a node can read."""
        path = self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="assetmanagerd-preflight-", dir=parent))
        shutil.chown(path, group="assetmanagerd")
        pathlib.Path(path).chmod(0o750)
        return pathlib.Path(path)

    def installed_version(self):
        shown = self.run("dpkg-query", "--show", "--showformat=${db:Status-Status} ${Version}", "assetmanagerd")[1]
        status, _, version = shown.partition(" ")
        return version if status == "installed" else None

    def version_of(self, package):
        return self.output("dpkg-deb", "--field", package, "Version")

    def wants_other_package(self, installed):
        package = self.given["package_file"]
        if not installed:
            return True
        if not package:
            return not fnmatch.fnmatch(installed, self.given["package_version"] or "*")
        # Two builds can have the same version.
        return self.version_of(package) != installed or any(
            self.run("dpkg-deb", "--info", package, name)[1]
            != self.run("dpkg-query", "--control-show", "assetmanagerd", name)[1]
            for name in ("md5sums", "preinst", "postinst", "prerm", "postrm"))

    def download(self):
        place = self.directory("/var/tmp")
        self.output("apt-get", "download", "assetmanagerd=" + self.given["package_version"], cwd=str(place))
        return str(next(place.glob("*.deb")))

    def check_version(self, wanted, installed):
        def is_older_than(other):
            return self.run("dpkg", "--compare-versions", wanted, "lt", other)[0] == 0

        cluster = self.given["cluster_versions"]
        if installed and is_older_than(installed):
            newer = f"this host has {installed}"
        elif cluster and all(map(is_older_than, cluster)):
            newer = f"the nodes have {', '.join(sorted(set(cluster)))}"
        else:
            return
        self.module.fail_json(
            msg=f"The package is too old: it has version {wanted}, but {newer}. Name the current package in the "
            "inventory. To downgrade, run the playbook upgrade with assetmanagerd_package_version.")

    def extract(self, package):
        root = str(self.directory("/var/tmp") / "root")
        self.output("dpkg-deb", "--extract", package, root)
        return root + LAUNCHER

    def stage_options(self):
        place = self.directory("/run")
        options = self.given["options"]
        for name, text in self.given["secrets"].items():
            if text:
                (place / name).write_text(str(text), encoding="utf-8")
                (place / name).chmod(0o644)
                options = options.replace(f'"{SECRETS}/{name}"', f'"{place / name}"')
        (place / "options").write_text(options, encoding="utf-8")
        return place / "options"

    def as_service(self, options):
        """The operator's drop-ins may have credentials or a proxy, so the checks get them too."""
        command = ["systemd-run", "--quiet", "--pipe", "--wait", "--collect", "--property=RuntimeMaxSec=3min",
                   f"--property=EnvironmentFile={options}"]
        shown = self.output("systemctl", "show", self.given["unit"],
                            "--property=Environment,EnvironmentFiles,SupplementaryGroups,NetworkNamespacePath")
        for line in shown.splitlines():
            file = re.fullmatch(r"EnvironmentFiles=(.*) \(ignore_errors=\w+\)", line)
            if file and file[1] not in OPTION_FILES:
                command.append("--property=EnvironmentFile=-" + file[1])
            elif not file and line.partition("=")[2]:
                command.append("--property=" + line)
        return command

    def check_options(self, program):
        code, out, err = self.run(*program, "config", "check")
        if code == USAGE and self.run(*program, "config", "check", "--help")[0] != 0:  # an older program
            code, out, err = self.run(*program, "config", "print")
        if code != 0:
            self.module.fail_json(msg=f"The new options are rejected: {(err or out).strip()}")

    def check_store(self, program):
        # Older programs lack the option, or the whole command.
        code, out, err = USAGE, "", ""
        if self.given["store"] == "own":
            code, out, err = self.run(*program, "node", "check-store", "--own")
        if code == USAGE:
            code, out, err = self.run(*program, "node", "check-store")
            if code in (USAGE, CONFLICT):  # here, a conflict only means that the store is in use
                return
        if code != 0:
            self.module.fail_json(
                msg=f"With the new options, the node cannot use its store: {(out + err).strip() or 'no answer'}. "
                "Check assetmanagerd_config, and for S3 also assetmanagerd_s3_access_key_id and "
                "assetmanagerd_s3_secret_access_key. If the store is only down, set assetmanagerd_check_store=false.")

    def check(self):
        installed = self.installed_version()
        other = self.wants_other_package(installed)
        package = None
        if other and self.given["installs"]:
            package = self.given["package_file"] or (self.download() if installed else None)
        wanted = self.version_of(package) if package else installed
        if wanted and not self.given["allow_older"]:
            self.check_version(wanted, installed)
        if installed:  # the other checks need Java and the package's users
            self.check_configuration(self.extract(package) if package else LAUNCHER)
        return {"installed": bool(installed), "other_package": other,
                "same_version": bool(package) and wanted == installed}

    def check_configuration(self, launcher):
        service = self.as_service(self.stage_options())
        program = ["/bin/bash", launcher]  # /var/tmp may be mounted noexec
        self.check_options(service + program)
        if self.given["store"] != "unchecked":
            self.check_store(service + ["--uid=assetmanagerd", "--gid=assetmanagerd",
                                        "--property=AmbientCapabilities=CAP_DAC_OVERRIDE"] + program)


def main():
    module = AnsibleModule(supports_check_mode=True, argument_spec={
        "package_file": {"type": "str"},
        "package_version": {"type": "str"},
        "installs": {"type": "bool"},
        "allow_older": {"type": "bool"},
        "cluster_versions": {"type": "list", "elements": "str"},
        "unit": {"type": "str"},
        "options": {"type": "str", "no_log": True},
        "secrets": {"type": "dict", "no_log": True},
        "store": {"type": "str", "choices": ["unchecked", "readable", "own"]},
    })
    with contextlib.ExitStack() as cleanup:
        module.exit_json(changed=False, **Preflight(module, cleanup).check())


if __name__ == "__main__":
    main()
