# SPDX-License-Identifier: Apache-2.0
"""Verifies signed checkpoints, and the Merkle proofs of RFC 6962."""

import base64
import hashlib

from cryptography import exceptions
from cryptography.hazmat.primitives import serialization


def size(checkpoint):
    return int(checkpoint.splitlines()[1])


def root(checkpoint):
    return base64.b64decode(checkpoint.splitlines()[2])


def is_signed(checkpoint, key):
    text, signatures = checkpoint.split("\n\n")
    try:
        serialization.load_pem_public_key(key[key.index("-----BEGIN"):].encode()).verify(
            base64.b64decode(signatures.split()[2])[4:], (text + "\n").encode())
    except exceptions.InvalidSignature:
        return False
    return True


def hashes(text):
    data = base64.b64decode(text)
    return [data[at:at + 32] for at in range(0, len(data), 32)]


def parent(left, right):
    return hashlib.sha256(b"\1" + left + right).digest()


def left_size(count):
    return 1 << (count - 1).bit_length() - 1


def includes(proof):
    """Whether the proof's checkpoint covers its entry."""
    def subtree(leaf, count):
        if count == 1:
            return hashlib.sha256(b"\0" + base64.b64decode(proof["content"])).digest()
        left, sibling = left_size(count), path.pop()
        if leaf < left:
            return parent(subtree(leaf, left), sibling)
        return parent(sibling, subtree(leaf - left, count - left))

    path, checkpoint = hashes(proof["inclusion"]), proof["checkpoint"]
    return subtree(proof["entry"] - 1, size(checkpoint)) == root(checkpoint) and not path


def extends(proof, earlier):
    """Whether the proof's checkpoint extends the checkpoint `earlier`."""
    def subtrees(old_count, count):
        if old_count == count:
            return (root(earlier) if count == size(earlier) else path.pop(),) * 2
        left, sibling = left_size(count), path.pop()
        if old_count <= left:
            old, new = subtrees(old_count, left)
            return old, parent(new, sibling)
        return tuple(parent(sibling, right) for right in subtrees(old_count - left, count - left))

    path, later = hashes(proof.get("consistency", "")), proof["checkpoint"]
    return subtrees(size(earlier), size(later)) == (root(earlier), root(later)) and not path
