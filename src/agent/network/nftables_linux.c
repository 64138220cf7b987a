/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/nftables_linux.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "base/auto.h"

/* The first error, without its position in the input. */
static enum err fail(int messages, int code, struct error *error)
{
    char text[1024] = "";
    const char *reason;

    if (pread(messages, text, sizeof text - 1, 0) <= 0) {
        return error_set(error, ERR_UNSUPPORTED, "nftables: nft exited with %d", code);
    }
    reason = strstr(text, "Error: ");
    reason = reason != NULL ? reason : text;
    return error_set(error, ERR_UNSUPPORTED, "nftables: %.*s", (int)strcspn(reason, "\n"), reason);
}

/* The input is a complete file before nft starts. From a pipe, nft would commit the first half of a
 * transaction if this process died while writing it. */
static enum err run(
    const char *text, const char *suffix, struct buffer *out_answer, struct error *error)
{
    AUTO(folder_close) int in = memfd_create("nft-input", MFD_CLOEXEC);
    AUTO(folder_close) int out = memfd_create("nft-output", MFD_CLOEXEC);
    AUTO(folder_close) int messages = memfd_create("nft-errors", MFD_CLOEXEC);
    char path[PATH_MAX];
    const char *const args[] = {path, "--handle", "--file", "/proc/self/fd/0", NULL};
    const struct command command = {.args = args, .stdio = {in, out, messages}, .extra = -1};
    int pid, code;
    enum err err;

    if (!command_find("nft", path, sizeof path)) {
        return error_set(error, ERR_UNSUPPORTED, "nftables: the program nft is not installed");
    }
    if (in < 0 || out < 0 || messages < 0 || dprintf(in, "%s\n%s", text, suffix) < 0) {
        return folder_fail(error, "prepare", "nft");
    }
    err = command_start(&command, &pid, error);
    if (err != ERR_OK) {
        return err;
    }
    code = command_wait(pid);
    if (code != 0) {
        return fail(messages, code, error);
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", out);
    return out_answer == NULL ? ERR_OK : folder_read(path, out_answer, error);
}

enum err nftables_run(const char *text, struct error *error)
{
    return run(text, "", NULL, error);
}

enum err nftables_ask(const char *text, struct buffer *out_answer, struct error *error)
{
    return run(text, "", out_answer, error);
}

enum err nftables_run_marked(const char *text, struct error *error)
{
    char name[NFTABLES_MARKER_SIZE], suffix[4 * NFTABLES_MARKER_SIZE];

    nftables_marker(name);
    (void)snprintf(suffix, sizeof suffix, "add table ip %s\ndelete table ip %s\n", name, name);
    return run(text, suffix, NULL, error);
}

void nftables_marker(char out_name[NFTABLES_MARKER_SIZE])
{
    (void)snprintf(out_name, NFTABLES_MARKER_SIZE, "reckon-pid-%d", getpid());
}
