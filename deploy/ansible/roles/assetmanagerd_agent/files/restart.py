"""Restarts an agent that cannot hand over to a new process.

Such an agent can lose a connection that it accepts while it stops. So this first takes the listening socket out of the
agent's epoll sets. New connections then wait in the socket for the next process.
"""
import contextlib
import ctypes
import os
import pathlib
import select
import subprocess
import time

UNIT = "assetmanagerd-agent.service"
LISTENER = 3  # see sd_listen_fds(3)
PIDFD_GETFD = 438


def stop_accepting(pid):
    os.dup2(0, LISTENER)  # epoll knows a file only together with its number
    process = os.pidfd_open(pid)
    syscall = ctypes.CDLL(None).syscall
    os.dup2(syscall(PIDFD_GETFD, process, LISTENER, 0), LISTENER)
    for link in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if os.readlink(link) == "anon_inode:[eventpoll]":
                select.epoll.fromfd(syscall(PIDFD_GETFD, process, int(link.name), 0)).unregister(LISTENER)
                print("new connections wait")
    time.sleep(0.1)  # for the connection that it has accepted last


try:
    stop_accepting(int(subprocess.check_output(["systemctl", "show", "--value", "--property=MainPID", UNIT])))
except (OSError, ValueError) as problem:
    print("a call may fail during the restart:", problem)
finally:
    subprocess.run(["systemctl", "restart", UNIT], check=True)
