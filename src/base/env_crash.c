/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_crash.h"

#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <unwind.h>

#include "base/auto.h"
#include "base/crash/activity.h"
#include "base/env_posix_user.h"
#include "base/env_stderr.h"
#include "base/env_thread.h"

/* The handler uses neither stdio nor the heap, either of which may be locked or corrupt. */

enum { FRAMES_MAX = 64, ACTIVITIES_MAX = 8, EXIT_TIMEOUT_S = 5, THREAD_NAME_SIZE = 16 };

static const struct {
    int number;
    const char *name;
} signals[] = {{SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"}, {SIGILL, "SIGILL"}, {SIGFPE, "SIGFPE"},
    {SIGTRAP, "SIGTRAP"}, {SIGABRT, "SIGABRT"}};

enum { SIGNALS = sizeof signals / sizeof signals[0] };

static struct sigaction former[SIGNALS];
static char record_path[PATH_MAX];
static uintptr_t program_base, program_end;
static atomic_int crashed_thread;

struct line {
    char text[1024];
    size_t size;
};

/* `texts` ends with NULL. */
static void add(struct line *line, const char *const *texts)
{
    for (; *texts != NULL; texts++) {
        for (const char *at = *texts; *at != '\0' && line->size + 1 < sizeof line->text; at++) {
            line->text[line->size++] = *at;
        }
    }
}

static void add_number(struct line *line, const char *prefix, uint64_t value, unsigned base)
{
    char digits[24] = "";
    size_t at = sizeof digits - 1;

    do {
        digits[--at] = "0123456789abcdef"[value % base];
        value /= base;
    } while (value > 0);
    add(line, (const char *[]){prefix, digits + at, NULL});
}

static void end_line(struct line *line, int file)
{
    line->text[line->size++] = '\n';
    (void)!write(file, line->text, line->size);
    line->size = 0;
}

/* -- The stack trace --------------------------------------------------------------------------- */

struct walk {
    const uint8_t *program; /* The mapped executable, or NULL. */
    unsigned frames;
};

static const uint8_t *map_program(void)
{
    int file = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    void *map = MAP_FAILED;
    struct stat status;

    if (file >= 0) {
        if (fstat(file, &status) == 0) {
            map = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, file, 0);
        }
        close(file);
    }
    return map == MAP_FAILED ? NULL : map;
}

/* Returns "" if the executable is stripped. The kernel runs this file, so it is well-formed. */
static const char *find_function(const uint8_t *program, uintptr_t address)
{
    const Elf64_Ehdr *header = (const void *)program;
    const Elf64_Shdr *sections = (const void *)(program + header->e_shoff);

    for (size_t i = 0; i < header->e_shnum; i++) {
        const Elf64_Sym *symbols = (const void *)(program + sections[i].sh_offset);
        size_t count =
            sections[i].sh_type == SHT_SYMTAB ? sections[i].sh_size / sizeof *symbols : 0;

        for (size_t j = 0; j < count; j++) {
            if (ELF64_ST_TYPE(symbols[j].st_info) == STT_FUNC && address >= symbols[j].st_value &&
                address - symbols[j].st_value < symbols[j].st_size) {
                return (const char *)program + sections[sections[i].sh_link].sh_offset +
                       symbols[j].st_name;
            }
        }
    }
    return "";
}

static _Unwind_Reason_Code print_frame(struct _Unwind_Context *context, void *data)
{
    struct walk *walk = data;
    struct line line = {0};
    int is_interrupted = 0;
    uintptr_t address = _Unwind_GetIPInfo(context, &is_interrupted);

    if (address == 0 || (walk->frames == 0 && !is_interrupted)) {
        return _URC_NO_REASON; /* The end of the stack, or the handler's own frames. */
    }
    address -= !is_interrupted; /* A return address may belong to the next function. */
    add_number(&line, "reckon:   #", walk->frames++, 10);
    if (address < program_base || address >= program_end) {
        add_number(&line, " a library at 0x", address, 16);
    } else {
        address -= program_base;
        add_number(&line, " 0x", address, 16);
        add(&line, (const char *[]){" ",
                       walk->program != NULL ? find_function(walk->program, address) : "", NULL});
    }
    end_line(&line, STDERR_FILENO);
    return walk->frames < FRAMES_MAX ? _URC_NO_REASON : _URC_END_OF_STACK;
}

/* -- The handler ------------------------------------------------------------------------------- */

static int open_record(void)
{
    AUTO(env_posix_path_deinit) struct env_posix_path path = {0};

    env_posix_path_init(&path, record_path, true);
    return env_posix_path_enter(&path)
               ? open(path.name, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0600)
               : -1;
}

/* `activity` may be NULL. The keys of work that is never skipped are not stored. */
static void record(const struct activity *activity)
{
    int file = open_record();
    struct activity_id id = {.kind = ACTIVITY_OTHER, .name = "server"};
    struct line line = {0};
    struct timespec now;

    if (file < 0) {
        return;
    }
    if (activity != NULL) {
        activity_identify(activity, &id);
    }
    (void)clock_gettime(CLOCK_REALTIME, &now);
    add_number(&line, "", (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000, 10);
    add(&line, (const char *[]){" ", RECKON_VERSION, " ", activity_kind_name(id.kind), " ", id.name,
                   " ", id.kind == ACTIVITY_OTHER ? "" : id.key, NULL});
    end_line(&line, file);
    close(file);
}

static void report(const char *signal_name)
{
    const struct activity *activity = activity_current();
    char thread[THREAD_NAME_SIZE] = "";
    struct line line = {0};

    (void)prctl(PR_GET_NAME, thread);
    add(&line, (const char *[]){"reckon: version ", RECKON_VERSION, " crashed with ", signal_name,
                   " in thread ", thread, NULL});
    end_line(&line, STDERR_FILENO);
    for (unsigned i = 0; i < ACTIVITIES_MAX && activity != NULL; i++, activity = activity->outer) {
        struct activity_id id;

        activity_identify(activity, &id);
        add(&line, (const char *[]){"reckon: working on: ", id.name, id.key[0] != '\0' ? " " : "",
                       id.key, NULL});
        if (activity->index != 0) {
            add_number(&line, " ", activity->index, 10);
        }
        end_line(&line, STDERR_FILENO);
    }
    (void)_Unwind_Backtrace(print_frame, &(struct walk){.program = map_program()});
}

static void on_signal(int number, siginfo_t *info, void *context)
{
    bool is_fault = info->si_code > 0;
    int first = 0;
    size_t i = 0;

    (void)context;
    while (i + 1 < SIGNALS && signals[i].number != number) {
        i++;
    }
    if (atomic_compare_exchange_strong(&crashed_thread, &first, gettid())) {
        env_crash_begin_exit();
        /* The current work is not to blame for a signal from another process. */
        record(is_fault || info->si_pid == getpid() ? activity_current() : NULL);
        report(signals[i].name);
        alarm(0);
    } else if (first != gettid()) {
        sleep(EXIT_TIMEOUT_S); /* Let the first thread finish its report. */
    }
    /* After a fault, the instruction runs again, and faults into the former handler. */
    sigaction(number, &former[i], NULL);
    if (!is_fault || number == SIGTRAP) {
        (void)raise(number);
    }
}

/* The first object is the executable. */
static int locate_program(struct dl_phdr_info *info, size_t size, void *data)
{
    (void)size;
    (void)data;
    program_base = info->dlpi_addr;
    for (size_t i = 0; i < info->dlpi_phnum; i++) {
        if (info->dlpi_phdr[i].p_type == PT_LOAD) {
            program_end = program_base + info->dlpi_phdr[i].p_vaddr + info->dlpi_phdr[i].p_memsz;
        }
    }
    return 1;
}

void env_crash_catch(const char *path)
{
    const struct sigaction action = {
        .sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK};

    (void)snprintf(record_path, sizeof record_path, "%s", path);
    if (program_end != 0) {
        return;
    }
    (void)dl_iterate_phdr(locate_program, NULL);
    (void)env_thread_add_signal_stack();
    for (size_t i = 0; i < SIGNALS; i++) {
        sigaction(signals[i].number, &action, &former[i]);
    }
}

void env_crash_begin_exit(void)
{
    alarm(EXIT_TIMEOUT_S);
    env_stderr_flush();
}
