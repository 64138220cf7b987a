# SPDX-License-Identifier: Apache-2.0
"""A file system whose writes can be made to hang. The caller's mount namespace must be private."""

import contextlib
import fcntl
import os
import subprocess
import tempfile

FIFREEZE, FITHAW = 0xC0045877, 0xC0045878
SIZE = 4 << 30  # The image is sparse.


class Disk(contextlib.ExitStack):
    """An empty ext4 file system at the new directory `path`."""

    def __init__(self, path):
        super().__init__()
        os.mkdir(path)
        with tempfile.NamedTemporaryFile(dir=os.path.dirname(path)) as image:
            image.truncate(SIZE)
            subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_journal_init=1", image.name], check=True)
            subprocess.run(["mount", "-o", "loop,noinit_itable", image.name, path], check=True)
        self.callback(subprocess.run, ["umount", path], check=True)
        self.root = os.open(path, os.O_RDONLY)
        self.callback(os.close, self.root)
        # No signal ends a process that waits for a frozen file system. Thaw it even if we crash.
        self.enter_context(subprocess.Popen(
            ["sh", "-c", "read line; exec fsfreeze --unfreeze ."], cwd=path, stdin=subprocess.PIPE,
            stderr=subprocess.DEVNULL, start_new_session=True))

    @contextlib.contextmanager
    def hung(self):
        fcntl.ioctl(self.root, FIFREEZE)
        try:
            yield
        finally:
            fcntl.ioctl(self.root, FITHAW)
