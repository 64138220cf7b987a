# SPDX-License-Identifier: Apache-2.0
"""Runs a function in private namespaces in which only scratch directories are writable.

This contains a mutant that deletes the wrong path. It is no defence against hostile code.
"""

import ctypes
import fcntl
import os
import pickle
import socket
import stat
import struct
import traceback
from typing import Callable, TypeVar

Result = TypeVar("Result")

CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x20000000, 0x40000000
MS_BIND, MS_REC, MS_PRIVATE = 0x1000, 0x4000, 0x40000
SYS_MOUNT_SETATTR, AT_RECURSIVE, MOUNT_ATTR_RDONLY = 442, 0x8000, 1
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
# A read-only mount does not protect a device, so the sandbox has no disks except loop devices.
DEVICES = {"null": (1, 3), "zero": (1, 5), "full": (1, 7), "random": (1, 8), "urandom": (1, 9),
           "ptmx": (5, 2), "loop-control": (10, 237)}

libc = ctypes.CDLL(None, use_errno=True)


def require(result: int, action: str) -> None:
    if result != 0:
        raise OSError(f"cannot {action}: {os.strerror(ctypes.get_errno())}")


def mount(source: str, target: str, flags: int = 0) -> None:
    require(libc.mount(source.encode(), target.encode(), source.encode(), flags, None),
            f"mount {target}")


def unshare(flags: int = 0) -> None:
    require(libc.unshare(CLONE_NEWNS | flags), "create namespaces (run this as root)")
    mount("none", "/", MS_REC | MS_PRIVATE)


def prepare() -> None:
    attributes = struct.pack("4Q", MOUNT_ATTR_RDONLY, 0, 0, 0)
    require(libc.syscall(SYS_MOUNT_SETATTR, -1, b"/", AT_RECURSIVE, attributes,
                         ctypes.c_size_t(len(attributes))), "make all mounts read-only")
    mount("proc", "/proc")
    for folder in ("/tmp", "/var/tmp", "/run", "/dev"):
        mount("tmpfs", folder)
    for name, numbers in DEVICES.items():
        os.mknod(f"/dev/{name}", stat.S_IFCHR, os.makedev(*numbers))
        os.chmod(f"/dev/{name}", 0o666)
    for minor in range(32):
        os.mknod(f"/dev/loop{minor}", stat.S_IFBLK | 0o600, os.makedev(7, minor))
    os.mkdir("/dev/shm")
    os.mkdir("/dev/pts")
    mount("devpts", "/dev/pts")
    with socket.socket() as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    os.chdir("/tmp")


def run(function: Callable[[], Result]) -> Result:
    """All processes that `function` starts end with it."""
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            unshare(CLONE_NEWPID | CLONE_NEWNET)
            if os.fork() != 0:
                os.wait()
            else:
                prepare()
                with open(writer, "wb") as output:
                    pickle.dump(function(), output)
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(0)
    os.close(writer)
    with open(reader, "rb") as pipe:
        data = pipe.read()
    os.waitpid(child, 0)
    if not data:
        raise OSError("the sandbox ended without a result")
    result: Result = pickle.loads(data)
    return result
