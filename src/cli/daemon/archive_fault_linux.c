/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/daemon/archive_fault_linux.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/env_crash.h"
#include "cli/arguments.h"
#include "log/archive_lmdb.h"
#include "log/repair/read_error.h"

/* Everything here runs in a signal handler, and so uses neither stdio nor the heap. */

enum { LINE_MAX_SIZE = PATH_MAX + 128 };

static struct sigaction former_bus, former_segv;

static void say(const char *text)
{
    (void)!write(STDERR_FILENO, text, strlen(text));
}

/* Tell the next start to look for unreadable blocks. */
static void leave_marker(const char *path)
{
    char marker[LINE_MAX_SIZE + sizeof READ_ERROR_SUFFIX];

    memcpy(stpcpy(marker, path), READ_ERROR_SUFFIX, sizeof READ_ERROR_SUFFIX);
    (void)mknod(marker, S_IFREG | S_IRUSR | S_IWUSR, 0);
}

static void exit_damaged(const char *path)
{
    env_crash_begin_exit();
    say("reckon: ");
    say(path);
    say(" is damaged or cannot be read; check the disk, then start the server again: it repairs "
        "the file if it has peers\n");
    _exit(EXIT_CODE_DAMAGED);
}

static uintptr_t take_hex(const char **at)
{
    static const char digits[] = "0123456789abcdef";
    uintptr_t value = 0;

    for (const char *digit; **at != '\0' && (digit = strchr(digits, **at)) != NULL; (*at)++) {
        value = value << 4 | (uintptr_t)(digit - digits);
    }
    return value;
}

/* `line` is "START-END PERMISSIONS OFFSET DEVICE INODE PATH". */
static void check_mapping(const char *line, uintptr_t address)
{
    const char *path = strchr(line, '/'), *name = strrchr(line, '/');
    uintptr_t start = take_hex(&line), end;

    line += *line == '-';
    end = take_hex(&line);
    if (path != NULL && name != NULL && start <= address && address < end &&
        (strcmp(name, "/archive") == 0 || strcmp(name, "/archive-lock") == 0 ||
            strcmp(name, "/archive (deleted)") == 0)) {
        if (strcmp(name, "/archive") == 0) {
            leave_marker(path);
        }
        exit_damaged(path);
    }
}

static void check_mappings(uintptr_t address)
{
    int maps = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    char line[LINE_MAX_SIZE], bytes[512];
    size_t size = 0;
    ssize_t got;

    if (maps < 0) {
        return;
    }
    while ((got = read(maps, bytes, sizeof bytes)) > 0) {
        for (ssize_t i = 0; i < got; i++) {
            if (bytes[i] == '\n') {
                line[size] = '\0';
                check_mapping(line, address);
                size = 0;
            } else if (size + 1 < sizeof line) {
                line[size++] = bytes[i];
            }
        }
    }
    close(maps);
}

/* On return the instruction runs again, and faults into the former handler. */
static void on_fault(int number, siginfo_t *info, void *context)
{
    (void)context;
    if (info->si_code > 0) {
        check_mappings((uintptr_t)info->si_addr);
    }
    sigaction(number, number == SIGBUS ? &former_bus : &former_segv, NULL);
    if (info->si_code <= 0) {
        raise(number); /* A process has sent it. */
    }
}

void archive_fault_catch(void)
{
    struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    struct sigaction current;

    if (sigaction(SIGBUS, NULL, &current) == 0 && current.sa_sigaction == on_fault) {
        return;
    }
    sigaction(SIGBUS, &action, &former_bus);
    sigaction(SIGSEGV, &action, &former_segv);
    archive_lmdb_on_fault(exit_damaged);
}
