#!/usr/bin/python
"""Tries a package and options on a host, and changes nothing there but apt's lists."""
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
  removes_package: {type: bool, description: Whether to delete that file at the end.}
  package_version: {type: str, description: The version to take from apt.}
  installs: {type: bool, description: Whether the wanted package is about to be installed.}
  allow_older: {type: bool, description: Whether it may be older than the host's or the cluster's.}
  cluster_versions: {type: list, elements: str, description: The versions on the other nodes.}
  unit: {type: str, description: The service whose options these are. Without it only Java is checked.}
  options: {type: str, description: The text of its new file of options.}
  secrets: {type: dict, description: The texts of the new files in the directory of secrets.}
  store: {type: str, choices: [unchecked, readable, own], description: What the blob store must be.}
  keeps_data: {type: bool, description: Whether the service must be able to use the data that it has.}
"""

SECRETS = "/etc/assetmanagerd/secrets"
NODE, AGENT = "assetmanagerd.service", "assetmanagerd-agent.service"
OPTION_FILES = {NODE: "/etc/assetmanagerd/assetmanagerd.env", AGENT: "/etc/assetmanagerd/agent.env"}
LAUNCHER = "/usr/lib/assetmanagerd/assetmanagerd"
CONFLICT = 5
FIRST_VERSION_OF_LEVEL = {10: "0.3~", 11: "0.4~", 12: "0.5~", 13: "0.6~"}
# What a service keeps, the option for its directory, its files there, and the ids that it belongs to.
DATA = {
    NODE: [("the node's data", "DATA_DIR", "node.json", ["NODE_ID", "CLUSTER_ID"])],
    AGENT: [("claims on VMs", "AGENT_DIR", "claims/*", ["HOST_ID"]),
            ("pending saves", "CACHE_DIR", "pending/*/entry", ["HOST_ID"])],
}


def parse_options(text):
    found = re.findall(r"(?m)^UNKEY_ASSETMANAGERD_(\w+)=(.*)", text)
    return {"AGENT_DIR": "/var/lib/assetmanagerd-agent", **{name: value.strip("\"' ") for name, value in found}}


class Preflight:
    def __init__(self, module, cleanup):
        self.module = module
        self.given = module.params
        self.cleanup = cleanup

    def run(self, *command, **options):
        return self.module.run_command(list(command), expand_user_and_vars=False, **options)

    def output(self, *command, **options):
        return self.run(*command, check_rc=True, **options)[1].strip()

    def apt(self, *command):
        """If the command fails, the lists of packages may be older than the host's sources."""
        result = self.run(*command)
        if result[0] != 0:
            self.run("apt-get", "update")
            result = self.run(*command)
        return result

    def missing_java(self, package):
        """The package's choice of Java runtimes, or nothing if the host has one of them."""
        if package:
            fields = self.output("dpkg-deb", "--field", package)
        else:  # the installation reports a package that apt does not know
            name = f"assetmanagerd={self.given['package_version']}".rstrip("=")
            fields = self.apt("apt-cache", "show", "--no-all-versions", name)[1]
        java = re.search(r"(?m)^Pre-Depends: (.*)", fields)
        if not java:
            return ""
        code, out, err = self.apt("apt-get", "satisfy", "--simulate", "--no-remove", java[1])
        if code != 0:
            self.module.fail_json(
                msg=f"The package needs {java[1]}, which apt cannot install on this host. Add a source of Java 25, "
                "such as Adoptium's, or move to Debian 13; see \"Java\" in operations/install.md.", apt=out + err)
        return java[1] if re.search(r"(?m)^Inst ", out) else ""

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

    def is_older(self, version, other):
        return self.run("dpkg", "--compare-versions", version, "lt", other)[0] == 0

    def check_version(self, wanted, installed):
        cluster = self.given["cluster_versions"]
        if installed and self.is_older(wanted, installed):
            newer = f"this host has {installed}"
        elif cluster and all(self.is_older(wanted, other) for other in cluster):
            newer = f"the nodes have {', '.join(sorted(set(cluster)))}"
        else:
            return
        self.module.fail_json(
            msg=f"The package is too old: it has version {wanted}, but {newer}. Name the current package in the "
            "inventory. To downgrade, run the playbook upgrade with assetmanagerd_package_version.")

    def format_level(self):
        """0 if no node answers."""
        status = self.run(LAUNCHER, "cluster", "status", "-o", "json", "--timeout", "30s")[1]
        return max(map(int, re.findall(r'"formatLevel": *(\d+)', status)), default=0)

    def check_rolling_upgrade(self, wanted, installed):
        """Below level 12, the new program would not serve until it has replaced the leader and all older programs."""
        first = FIRST_VERSION_OF_LEVEL[13]
        if self.is_older(wanted, first) or not self.is_older(installed, first):
            return
        if self.run("systemctl", "is-active", "--quiet", NODE)[0] == 0 and 0 < (level := self.format_level()) < 12:
            self.module.fail_json(
                msg=f"The cluster has format level {level}, and a rolling upgrade to {wanted} needs 12. First upgrade "
                "to 0.5.0, and run the playbook format_level; see CHANGELOG.md.")

    def check_downgrade(self, wanted):
        """Passes if no node answers, because the downgrade may be the remedy."""
        reached = self.format_level()
        if any(level <= reached and self.is_older(wanted, first) for level, first in FIRST_VERSION_OF_LEVEL.items()):
            self.module.fail_json(
                msg=f"The package is too old: version {wanted} cannot read the cluster's format level {reached}. "
                "Set assetmanagerd_package_version to the current version in the inventory.")

    def check_data(self, old, new):
        for what, directory, pattern, ids in DATA[self.given["unit"]]:
            had, has = (directory in each and any(pathlib.Path(each[directory]).glob(pattern)) for each in (old, new))
            for name in ids if has else [directory]:  # the operator may have copied the directory
                if had and name in old and old[name] != new.get(name):
                    self.module.fail_json(
                        msg=f"{name} would change from {old[name]} to {new.get(name)}, but {old[directory]} holds "
                        f"{what}. Keep the value. If the change is intended, set assetmanagerd_check_data=false.")

    def check_backup_keys(self, old, new):
        """The check of the store misses keys that only backups use."""
        keys = {"S3_ACCESS_KEY_ID_FILE", "S3_SECRET_ACCESS_KEY_FILE"}
        if new.get("BACKUP_LOCATION", "").startswith("s3:") and keys & (old.keys() - new.keys()):
            self.module.fail_json(
                msg=f"The node would lose its keys for {new['BACKUP_LOCATION']}. Set assetmanagerd_s3_access_key_id "
                "and assetmanagerd_s3_secret_access_key. If it needs none, set assetmanagerd_check_store=false.")

    def check_changes(self):
        file = pathlib.Path(OPTION_FILES[self.given["unit"]])
        old = parse_options(file.read_text(encoding="utf-8", errors="replace") if file.exists() else "")
        new = parse_options(self.given["options"])
        if self.given["keeps_data"]:
            self.check_data(old, new)
        if self.given["store"] != "unchecked":
            self.check_backup_keys(old, new)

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
            if file and file[1] not in OPTION_FILES.values():
                command.append("--property=EnvironmentFile=-" + file[1])
            elif not file and line.partition("=")[2]:
                command.append("--property=" + line)
        return command

    def check_options(self, program):
        code, out, err = self.run(*program, "config", "check")
        if code != 0:
            self.module.fail_json(msg=f"The new options are rejected: {(err or out).strip()}")

    def check_java_options(self, service, launcher):
        """Commands do not get these. Java exits at the first unknown option, so the last one keeps it from starting."""
        script = ('ASSETMANAGERD_COMMAND_JAVA_OPTS="$ASSETMANAGERD_JAVA_OPTS -XX:+EndOfOptions" '
                  f"/bin/bash {launcher} version 2>&1")
        code, out, _ = self.run(*service, "/bin/sh", data=script)
        if code != 0 and "EndOfOptions" not in out:
            self.module.fail_json(msg=f"The new options are rejected by Java: {out.strip()}")

    def check_store(self, program):
        own = ["--own"] if self.given["store"] == "own" else []
        code, out, err = self.run(*program, "node", "check-store", *own)
        if code != 0 and (own or code != CONFLICT):  # without --own, a conflict only means that the store is in use
            self.module.fail_json(
                msg=f"With the new options, the node cannot use its store: {(out + err).strip() or 'no answer'}. "
                "Check assetmanagerd_config, and for S3 also assetmanagerd_s3_access_key_id and "
                "assetmanagerd_s3_secret_access_key. If the store is only down, set assetmanagerd_check_store=false.")

    def check(self):
        installed = self.installed_version()
        other = self.wants_other_package(installed)
        package, java = None, ""
        if other and self.given["installs"]:
            package = self.given["package_file"] or (self.download() if installed else None)
            if installed:
                self.check_rolling_upgrade(self.version_of(package), installed)
            java = self.missing_java(package)
        if not self.given["unit"]:
            return {"missing_java": java}
        wanted = self.version_of(package) if package else installed
        if wanted and not self.given["allow_older"]:
            self.check_version(wanted, installed)
        if installed:  # the other checks need Java and the package's users
            if self.given["unit"] == NODE and self.given["keeps_data"] and self.is_older(wanted, installed):
                self.check_downgrade(wanted)
            self.check_changes()
            if java:
                self.module.warn("The options can be tried only once the package's Java is installed.")
            else:
                self.check_configuration(self.extract(package) if package else LAUNCHER)
        return {"installed": bool(installed), "other_package": other, "tried_options": bool(installed) and not java,
                "same_version": bool(package) and wanted == installed}

    def check_configuration(self, launcher):
        service = self.as_service(self.stage_options())
        program = ["/bin/bash", launcher]  # /var/tmp may be mounted noexec
        self.check_java_options(service, launcher)
        self.check_options(service + program)
        if self.given["store"] != "unchecked":
            self.check_store(service + ["--uid=assetmanagerd", "--gid=assetmanagerd",
                                        "--property=AmbientCapabilities=CAP_DAC_OVERRIDE"] + program)


def main():
    module = AnsibleModule(supports_check_mode=True, argument_spec={
        "package_file": {"type": "str"},
        "removes_package": {"type": "bool"},
        "package_version": {"type": "str"},
        "installs": {"type": "bool"},
        "allow_older": {"type": "bool"},
        "cluster_versions": {"type": "list", "elements": "str"},
        "unit": {"type": "str"},
        "options": {"type": "str", "no_log": True},
        "secrets": {"type": "dict", "no_log": True},
        "store": {"type": "str", "choices": ["unchecked", "readable", "own"]},
        "keeps_data": {"type": "bool"},
    })
    with contextlib.ExitStack() as cleanup:
        if module.params["removes_package"] and module.params["package_file"]:
            cleanup.callback(pathlib.Path(module.params["package_file"]).unlink)
        module.exit_json(changed=False, **Preflight(module, cleanup).check())


if __name__ == "__main__":
    main()
