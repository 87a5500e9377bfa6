"""For the test hosts' Python. Ansible sends its library as source with every task, so keep the compiled code."""
import importlib.util
import marshal
import os
import zipimport

compile_source = zipimport._compile_source


def compile_once(path, source):
    kept = "/run/compiled-" + importlib.util.source_hash(source).hex()
    if not os.path.exists(kept):
        with open(f"{kept}.{os.getpid()}", "wb") as file:
            marshal.dump(compile_source(path, source), file)
        os.rename(file.name, kept)
    with open(kept, "rb") as file:
        return marshal.loads(file.read())


if os.geteuid() == 0:
    zipimport._compile_source = compile_once
