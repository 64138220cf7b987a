/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nemesis: a cluster of real servers under load while they are killed, paused, cut off and
 * replaced; in the end every log and every answer is judged.
 */
#include <dirent.h>
#include <getopt.h>
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/env_posix.h"
#include "base/trace.h"
#include "nemesis/faults.h"
#include "security/pki_identity.h"
#include "support/dice.h"

enum {
    TICK_MS = 10,
    START_MS = 30000,  /* A server to serve or to join. */
    SETTLE_MS = 90000, /* Everything to come to rest in the end. */
    PEM_MAX = 65536,
    SKIPPED = 77,
    FILLS_MIN = 2, /* Where the disk becomes full at all. */
    WORDS_MAX = 2000,
    READINGS_MAX = 5, /* Of all logs, where leaders change meanwhile. */
};

struct arguments {
    const char *program;
    const char *dir;
    uint64_t seed;
    uint64_t servers;
    uint64_t seconds;
    uint64_t kills;
    uint64_t disk_mib;   /* Size of the disk that is filled; 0: none is. */
    const char *without; /* Names of kinds of faults. */
};

struct nemesis {
    struct arguments arguments;
    uint32_t places;
    uint64_t began_ms;
    struct env *env;
    struct lab *lab;
    struct fleet *fleet;
    struct changes *changes;
    struct observer *observer;
    struct workload *workload;
    struct faults *faults;
    struct tls_context *tls;
    struct observer_state states[LAB_PLACES_MAX];
    bool (*is_done)(struct nemesis *nemesis); /* What is waited for, ... */
    uint64_t deadline_ms;                     /* ... and until when. */
    struct env_process *command;              /* NULL where none runs. */
    int command_code;                         /* Exit code of the last one; -1: a signal. */
    bool is_interrupted;
    char failure[WORKLOAD_TEXT_MAX];
};

static void say(void *data, const char *text)
{
    struct nemesis *nemesis = data;
    uint64_t now_ms = env_now_ms(nemesis->env) - nemesis->began_ms;

    printf("nemesis: %3" PRIu64 ".%03" PRIu64 " %s\n", now_ms / 1000, now_ms % 1000, text);
    fflush(stdout);
}

__attribute__((format(printf, 2, 3))) static bool fail(
    struct nemesis *nemesis, const char *format, ...)
{
    va_list list;

    if (nemesis->failure[0] == '\0') {
        va_start(list, format);
        vsnprintf(nemesis->failure, sizeof nemesis->failure, format, list);
        va_end(list);
    }
    return false;
}

/* -- Waiting ----------------------------------------------------------------------------------- */

/* The first failure that any part has seen. */
static const char *seen_failure(const struct nemesis *nemesis)
{
    const char *failure = fleet_failure(nemesis->fleet);

    if (failure == NULL && nemesis->changes != NULL) {
        failure = changes_failure(nemesis->changes);
    }
    if (failure == NULL && nemesis->workload != NULL) {
        failure = workload_failure(nemesis->workload);
    }
    if (failure == NULL && nemesis->faults != NULL) {
        failure = faults_failure(nemesis->faults);
    }
    return failure;
}

static void on_tick(void *data)
{
    struct nemesis *nemesis = data;

    if (nemesis->is_interrupted || seen_failure(nemesis) != NULL ||
        env_now_ms(nemesis->env) >= nemesis->deadline_ms || nemesis->is_done(nemesis)) {
        env_posix_stop(nemesis->env);
    }
}

/* Turn the loop until `is_done`. False: something failed, or it did not come true in time. */
static bool wait_for(struct nemesis *nemesis, const char *what, uint64_t limit_ms,
    bool (*is_done)(struct nemesis *nemesis))
{
    struct env_timer *timer;

    nemesis->is_done = is_done;
    nemesis->deadline_ms = env_now_ms(nemesis->env) + limit_ms;
    CHECK(env_timer_create(nemesis->env, on_tick, nemesis, &timer) == ERR_OK);
    env_timer_start(timer, TICK_MS, TICK_MS);
    env_posix_run(nemesis->env);
    env_timer_destroy(&timer);
    if (nemesis->is_interrupted) {
        return fail(nemesis, "interrupted");
    }
    if (seen_failure(nemesis) != NULL) {
        return fail(nemesis, "%s", seen_failure(nemesis));
    }
    return is_done(nemesis) ||
           fail(nemesis, "%s did not come true within %" PRIu64 " s", what, limit_ms / 1000);
}

/* -- The beginning ----------------------------------------------------------------------------- */

static bool read_file(const char *path, struct buffer *out)
{
    FILE *file = fopen(path, "rb");
    uint8_t *at = buffer_reserve(out, PEM_MAX);
    size_t size;

    if (file == NULL || at == NULL) {
        return false;
    }
    size = fread(at, 1, PEM_MAX, file);
    buffer_commit(out, size);
    fclose(file);
    return size > 0;
}

/* The administrator's files go to where they stay when their server is replaced. */
static bool take_file(struct nemesis *nemesis, const char *name, struct buffer *out)
{
    char dir[FLEET_PATH_MAX];
    char path[FLEET_PATH_MAX + 32];
    FILE *file;

    fleet_data_dir(nemesis->fleet, 1, dir);
    snprintf(path, sizeof path, "%s/pki/%s", dir, name);
    buffer_init(out, 2 * PEM_MAX);
    if (!read_file(path, out)) {
        return fail(nemesis, "%s cannot be read", path);
    }
    snprintf(path, sizeof path, "%s/%s", nemesis->arguments.dir, name);
    file = fopen(path, "wb");
    if (file == NULL || fwrite(out->base, 1, out->size, file) != out->size || fclose(file) != 0) {
        return fail(nemesis, "%s cannot be written", path);
    }
    return true;
}

static void parse_cluster(const char *text, uint8_t out_id[16])
{
    for (int i = 0; i < 16; i++) {
        char digits[3] = {text[2 * i], text[2 * i + 1], '\0'};

        out_id[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
}

static bool make_parts(struct nemesis *nemesis, const uint8_t cluster_id[16]);

static bool become_administrator(struct nemesis *nemesis)
{
    AUTO(buffer_deinit) struct buffer authority = {0};
    AUTO(buffer_deinit) struct buffer certificate = {0};
    AUTO(buffer_deinit) struct buffer key = {0};
    struct pki_identity identity;
    struct error error = {0};
    uint8_t cluster_id[16];

    if (!take_file(nemesis, "ca.crt", &authority) ||
        !take_file(nemesis, "admin.crt", &certificate) || !take_file(nemesis, "admin.key", &key)) {
        return false;
    }
    struct tls_options options = {.authority = buffer_bytes(&authority),
        .certificate = buffer_bytes(&certificate),
        .key = buffer_bytes(&key),
        .accepts = TLS_ACCEPT(PKI_ROLE_SERVER)};
    if (tls_context_create(&options, &nemesis->tls, &error) != ERR_OK ||
        pki_identity_read(buffer_bytes(&authority), &identity, &error) != ERR_OK) {
        return fail(nemesis, "%s", error.text);
    }
    if (identity.cluster_id[0] == '\0' &&
        pki_identity_read(buffer_bytes(&certificate), &identity, &error) != ERR_OK) {
        return fail(nemesis, "%s", error.text);
    }
    parse_cluster(identity.cluster_id, cluster_id);
    return make_parts(nemesis, cluster_id);
}

static void on_member_changed(void *data, uint32_t place, bool is_member)
{
    struct nemesis *nemesis = data;

    workload_set_place(nemesis->workload, place, is_member);
    observer_set_place(nemesis->observer, place, is_member);
}

static bool is_whole(void *data, uint32_t place)
{
    const struct nemesis *nemesis = data;
    const struct observer_view *view = observer_view(nemesis->observer, place);

    return view->answers > 0 && view->first_index == 1;
}

static bool make_parts(struct nemesis *nemesis, const uint8_t cluster_id[16])
{
    const struct arguments *arguments = &nemesis->arguments;
    struct workload_options workload = {.env = nemesis->env,
        .tls = nemesis->tls,
        .seed = arguments->seed ^ 1,
        .may_find_no_space = arguments->disk_mib > 0};
    struct observer_options observer = {.env = nemesis->env, .tls = nemesis->tls};
    struct changes_options changes = {.env = nemesis->env,
        .fleet = nemesis->fleet,
        .program = arguments->program,
        .dir = arguments->dir,
        .servers = (uint32_t)arguments->servers,
        .places = nemesis->places,
        .seed = arguments->seed ^ 2,
        .on_happened = say,
        .on_member_changed = on_member_changed,
        .is_whole = is_whole,
        .data = nemesis};

    memcpy(workload.cluster_id, cluster_id, sizeof workload.cluster_id);
    memcpy(observer.cluster_id, cluster_id, sizeof observer.cluster_id);
    workload_create(&workload, &nemesis->workload);
    observer_create(&observer, &nemesis->observer);
    changes_create(&changes, &nemesis->changes);
    faults_create(&(struct faults_options){.env = nemesis->env,
                      .lab = nemesis->lab,
                      .fleet = nemesis->fleet,
                      .changes = nemesis->changes,
                      .observer = nemesis->observer,
                      .workload = nemesis->workload,
                      .places = nemesis->places,
                      .seed = arguments->seed ^ 3,
                      .has_kills = strstr(arguments->without, "kill") == NULL,
                      .has_pauses = strstr(arguments->without, "pause") == NULL,
                      .has_cuts = strstr(arguments->without, "cut") == NULL,
                      .has_fills = arguments->disk_mib > 0,
                      .dir = arguments->dir,
                      .on_happened = say,
                      .data = nemesis},
        &nemesis->faults);
    return true;
}

/* The first server has made the administrator's files; the key is the last of them. */
static bool has_administrator(struct nemesis *nemesis)
{
    static const char *const names[] = {"ca.crt", "admin.crt", "admin.key"};
    char dir[FLEET_PATH_MAX];
    char path[FLEET_PATH_MAX + 32];

    fleet_data_dir(nemesis->fleet, 1, dir);
    for (int i = 0; i < 3; i++) {
        snprintf(path, sizeof path, "%s/pki/%s", dir, names[i]);
        if (access(path, R_OK) != 0) {
            return false;
        }
    }
    return true;
}

static bool has_leader(struct nemesis *nemesis)
{
    return observer_leader(nemesis->observer) != 0;
}

static bool are_changes_idle(struct nemesis *nemesis)
{
    return changes_is_idle(nemesis->changes);
}

static bool make_cluster(struct nemesis *nemesis)
{
    fleet_start(nemesis->fleet, 1, NULL);
    if (!wait_for(nemesis, "the first server's start", START_MS, has_administrator) ||
        !become_administrator(nemesis)) {
        return false;
    }
    changes_adopt(nemesis->changes, 1);
    if (!wait_for(nemesis, "the first server's leadership", START_MS, has_leader)) {
        return false;
    }
    for (uint32_t place = 2; place <= nemesis->arguments.servers; place++) {
        changes_grow(nemesis->changes, place);
        if (!wait_for(nemesis, "a server's joining", START_MS, are_changes_idle)) {
            return false;
        }
    }
    return true;
}

/* -- The middle -------------------------------------------------------------------------------- */

static bool is_enough(struct nemesis *nemesis)
{
    const struct arguments *arguments = &nemesis->arguments;

    return env_now_ms(nemesis->env) - nemesis->began_ms >= arguments->seconds * 1000 &&
           faults_figures(nemesis->faults)->kills >= arguments->kills &&
           (arguments->disk_mib == 0 || faults_figures(nemesis->faults)->fills >= FILLS_MIN);
}

static bool torment(struct nemesis *nemesis)
{
    /* A kill takes well under a second; what takes ten times as long is stuck. */
    uint64_t limit_ms = (nemesis->arguments.seconds + 3 * nemesis->arguments.kills + 300) * 1000;
    bool is_right;

    say(nemesis, "load and faults begin");
    nemesis->began_ms = env_now_ms(nemesis->env);
    workload_start(nemesis->workload);
    if (strstr(nemesis->arguments.without, "change") == NULL) {
        changes_start(nemesis->changes);
    }
    faults_start(nemesis->faults);
    is_right = wait_for(nemesis, "the number of faults", limit_ms, is_enough);
    changes_stop(nemesis->changes);
    faults_stop(nemesis->faults);
    return is_right;
}

/* -- The end ----------------------------------------------------------------------------------- */

static bool is_load_over(struct nemesis *nemesis)
{
    return workload_is_idle(nemesis->workload);
}

/* Every member has answered, has the whole log and stands where all others do. */
static bool is_at_rest(struct nemesis *nemesis)
{
    const struct observer_view *first = NULL;
    uint32_t count = 0;

    for (uint32_t i = 1; i <= nemesis->places; i++) {
        const struct observer_view *view = observer_view(nemesis->observer, i);

        if (!changes_is_member(nemesis->changes, i)) {
            continue;
        }
        count++;
        first = first == NULL ? view : first;
        if (view->answers == 0 || view->first_index != 1 ||
            view->last_index != view->applied_index ||
            view->applied_index != first->applied_index || view->term != first->term) {
            return false;
        }
    }
    return observer_leader(nemesis->observer) != 0 && first->members == count &&
           first->voters == count;
}

static bool are_states_read(struct nemesis *nemesis)
{
    for (uint32_t i = 1; i <= nemesis->places; i++) {
        if (changes_is_member(nemesis->changes, i) && !nemesis->states[i].is_done) {
            return false;
        }
    }
    return true;
}

/* Forget what was heard before: only what is said from now on counts. */
static void listen_anew(struct nemesis *nemesis)
{
    for (uint32_t i = 1; i <= nemesis->places; i++) {
        if (changes_is_member(nemesis->changes, i)) {
            observer_set_place(nemesis->observer, i, true);
        }
    }
}

static bool end_load(struct nemesis *nemesis)
{
    say(nemesis, "everything is healed; the load ends");
    if (!wait_for(nemesis, "the end of the last change", CHANGES_LIMIT_MS, are_changes_idle)) {
        return false;
    }
    workload_stop(nemesis->workload);
    return wait_for(nemesis, "the end of the load", SETTLE_MS, is_load_over);
}

/* `out_index`: the entry up to which all have the log. */
static bool wait_for_rest(struct nemesis *nemesis, uint64_t *out_index)
{
    listen_anew(nemesis);
    if (!wait_for(nemesis, "the rest of all servers", SETTLE_MS, is_at_rest)) {
        return false;
    }
    *out_index =
        observer_view(nemesis->observer, observer_leader(nemesis->observer))->applied_index;
    return true;
}

static bool read_all(struct nemesis *nemesis)
{
    for (uint32_t i = 1; i <= nemesis->places; i++) {
        if (changes_is_member(nemesis->changes, i)) {
            observer_state_deinit(&nemesis->states[i]);
            observer_read(nemesis->observer, i, &nemesis->states[i]);
        }
    }
    return wait_for(nemesis, "the reading of all logs", SETTLE_MS, are_states_read);
}

/* Read what all servers have at the same entry. A leader that is held up while its whole log is
 * read is replaced, and the next one begins with an entry: then they are read once more. */
static bool read_states(struct nemesis *nemesis)
{
    uint64_t behind = 0;
    bool is_right = wait_for_rest(nemesis, &behind);

    for (int i = 0; is_right && i < READINGS_MAX; i++) {
        uint64_t before = behind;

        is_right = read_all(nemesis) && wait_for_rest(nemesis, &behind);
        if (behind == before) {
            break;
        }
    }
    return is_right;
}

static bool are_all_gone(struct nemesis *nemesis)
{
    return fleet_is_settled(nemesis->fleet);
}

static bool judge_digests(struct nemesis *nemesis)
{
    const struct observer_state *first = NULL;

    for (uint32_t i = 1; i <= nemesis->places; i++) {
        const struct observer_state *state = &nemesis->states[i];

        if (!changes_is_member(nemesis->changes, i)) {
            continue;
        }
        if (state->failure[0] != '\0') {
            return fail(nemesis, "%s", state->failure);
        }
        first = first == NULL ? state : first;
        if (state->index != first->index || state->revision != first->revision ||
            state->objects != first->objects ||
            memcmp(state->digest, first->digest, sizeof state->digest) != 0) {
            return fail(
                nemesis, "the states of %s and %s differ", first->copy.name, state->copy.name);
        }
    }
    return true;
}

static bool judge(struct nemesis *nemesis)
{
    struct ledger_copy copies[LAB_PLACES_MAX];
    char text[WORKLOAD_TEXT_MAX];
    uint32_t count = 0;

    if (!judge_digests(nemesis)) {
        return false;
    }
    for (uint32_t i = 1; i <= nemesis->places; i++) {
        if (changes_is_member(nemesis->changes, i)) {
            copies[count++] = nemesis->states[i].copy;
        }
    }
    if (!ledger_check(workload_ledger(nemesis->workload), copies, count, text) ||
        !workload_check(nemesis->workload, text)) {
        ledger_write(workload_ledger(nemesis->workload), copies, count, nemesis->arguments.dir);
        return fail(nemesis, "%s", text);
    }
    printf("nemesis: %u logs are alike up to entry %" PRIu64 "\n", count,
        ledger_copy_next(&copies[0]) - 1);
    return true;
}

/* -- What stays on the disks ------------------------------------------------------------------- */

static void on_command_exited(void *data, int exit_code, int signal)
{
    struct nemesis *nemesis = data;

    env_process_destroy(&nemesis->command);
    nemesis->command_code = signal == 0 ? exit_code : -1;
}

static bool is_command_over(struct nemesis *nemesis)
{
    return nemesis->command == NULL;
}

/* `reckon log verify` on the data directory of a server that does not run. */
static bool verify_dir(struct nemesis *nemesis, const char *name)
{
    char dir[FLEET_PATH_MAX];
    struct error error = {0};
    const char *const args[] = {
        nemesis->arguments.program, "log", "verify", "--offline", "--data", dir, NULL};
    struct env_process_options options = {
        .path = nemesis->arguments.program, .args = args, .stdio = {-1, -1, STDERR_FILENO}};

    snprintf(dir, sizeof dir, "%s/%s", nemesis->arguments.dir, name);
    if (env_process_spawn(nemesis->env, &options, on_command_exited, nemesis, &nemesis->command,
            &error) != ERR_OK) {
        return fail(nemesis, "%s", error.text);
    }
    if (!wait_for(nemesis, "the end of log verify", SETTLE_MS, is_command_over)) {
        return false;
    }
    return nemesis->command_code == 0 ||
           fail(nemesis, "%s: log verify ends with exit code %d", name, nemesis->command_code);
}

static int is_data_dir(const struct dirent *entry)
{
    return entry->d_type == DT_DIR && strncmp(entry->d_name, "server-", 7) == 0;
}

/* A server that could not join has no certificate, and has stored nothing. */
static bool has_joined(const struct nemesis *nemesis, const char *name)
{
    char path[FLEET_PATH_MAX];

    snprintf(path, sizeof path, "%s/%s/pki/server.crt", nemesis->arguments.dir, name);
    return access(path, F_OK) == 0;
}

/* Every server's that ever was, those of replaced ones as well. */
static bool verify_dirs(struct nemesis *nemesis)
{
    struct dirent **entries = NULL;
    int count = scandir(nemesis->arguments.dir, &entries, is_data_dir, alphasort);
    bool is_right = true;
    uint64_t verified = 0;

    for (int i = 0; i < count; i++) {
        if (is_right && has_joined(nemesis, entries[i]->d_name)) {
            is_right = verify_dir(nemesis, entries[i]->d_name);
            verified++;
        }
        free(entries[i]);
    }
    free(entries);
    if (is_right && verified < nemesis->arguments.servers) {
        return fail(nemesis, "only %" PRIu64 " data directories are those of members", verified);
    }
    if (is_right) {
        printf(
            "nemesis: log verify finds nothing wrong in %" PRIu64 " data directories\n", verified);
    }
    return is_right;
}

static void summarize(const struct nemesis *nemesis)
{
    const struct workload_figures *load = workload_figures(nemesis->workload);
    const struct faults_figures *faults = faults_figures(nemesis->faults);
    const struct changes_figures *changes = changes_figures(nemesis->changes);

    printf("nemesis: %" PRIu64 " operations, %" PRIu64 " commands acknowledged (%" PRIu64
           " conflicts), %" PRIu64 " repeated elsewhere, %" PRIu64 " of unknown outcome, %" PRIu64
           " chapters\n",
        load->operations, load->commands, load->conflicts, load->repeated, load->unknown,
        load->snapshots);
    printf("nemesis: %u kills (%u of leaders), %u pauses, %u cuts, %u times a full disk, %u calms; "
           "%u transfers (%u more failed), %u joined, %u removed\n",
        faults->kills, faults->leaders_killed, faults->pauses, faults->cuts, faults->fills,
        faults->calms, changes->transfers, changes->transfers_failed, changes->joined,
        changes->removed);
    printf("nemesis: longest time without an acknowledged command: %" PRIu64 " ms\n",
        faults->recovery_worst_ms);
}

/* The last words of every present server: what lies on a disk in memory goes with us. */
static void print_traces(const struct nemesis *nemesis)
{
    for (uint32_t place = 1; place <= nemesis->places; place++) {
        char path[FLEET_PATH_MAX];
        char words[WORDS_MAX + 1];
        FILE *file;
        size_t size;

        fleet_trace_path(nemesis->fleet, place, path);
        file = fopen(path, "r");
        if (file == NULL) {
            continue;
        }
        if (fseek(file, -WORDS_MAX, SEEK_END) != 0) {
            rewind(file);
        }
        size = fread(words, 1, WORDS_MAX, file);
        words[size] = '\0';
        fclose(file);
        printf("nemesis: place %u, the last that it has traced:\n%s\n", place, words);
    }
}

static bool run_all(struct nemesis *nemesis)
{
    bool is_right = make_cluster(nemesis) && torment(nemesis) && end_load(nemesis) &&
                    read_states(nemesis) && judge(nemesis);

    if (is_right) {
        fleet_stop(nemesis->fleet);
        is_right = wait_for(nemesis, "the end of all servers", START_MS, are_all_gone) &&
                   verify_dirs(nemesis);
    }
    if (nemesis->workload != NULL) {
        summarize(nemesis);
    }
    if (!is_right) {
        print_traces(nemesis);
    }
    return is_right;
}

/* -- The program ------------------------------------------------------------------------------- */

static void on_signal(void *data, int number)
{
    struct nemesis *nemesis = data;

    (void)number;
    nemesis->is_interrupted = true;
}

static void release(struct nemesis *nemesis)
{
    faults_destroy(&nemesis->faults);
    changes_destroy(&nemesis->changes);
    observer_destroy(&nemesis->observer);
    workload_destroy(&nemesis->workload);
    fleet_destroy(&nemesis->fleet);
    for (uint32_t i = 0; i < LAB_PLACES_MAX; i++) {
        observer_state_deinit(&nemesis->states[i]);
    }
    if (nemesis->command != NULL) {
        (void)!env_process_kill(nemesis->command, SIGKILL);
        env_process_destroy(&nemesis->command);
    }
    tls_context_destroy(&nemesis->tls);
    env_posix_destroy(&nemesis->env);
    lab_destroy(&nemesis->lab);
}

static void usage(FILE *file)
{
    fprintf(file,
        "usage: tests/nemesis/run nemesis --reckon PROGRAM --dir DIR [--seed N] "
        "[--servers 3|5] [--seconds S] [--kills K] [--disk-mib N] [--without LIST]\n"
        "\n"
        "  --reckon PROGRAM  the reckon to test\n"
        "  --dir DIR         an empty folder for data and traces (@work@: run makes one)\n"
        "  --seed N          of all chance; the same seed makes the same choices\n"
        "  --servers N       members at the least; up to two more join meanwhile\n"
        "  --seconds S       go on for this long at the least (default 30)\n"
        "  --kills K         and until so many servers were killed (default 0)\n"
        "  --disk-mib N      a disk of N MiB in memory, which becomes full (default 0: not)\n"
        "  --without LIST    of kill, pause, cut, change: leave these out\n");
}

static bool parse_number(const char *text, uint64_t max, uint64_t *out)
{
    char *end;

    *out = strtoull(text, &end, 0);
    return text[0] != '\0' && *end == '\0' && *out <= max;
}

static bool parse(struct arguments *arguments, int count, char **values)
{
    static const struct option options[] = {{"reckon", required_argument, NULL, 'r'},
        {"dir", required_argument, NULL, 'd'}, {"seed", required_argument, NULL, 's'},
        {"servers", required_argument, NULL, 'n'}, {"seconds", required_argument, NULL, 't'},
        {"kills", required_argument, NULL, 'k'}, {"disk-mib", required_argument, NULL, 'f'},
        {"without", required_argument, NULL, 'w'}, {0}};
    bool is_right = true;
    int option;

    while (is_right && (option = getopt_long(count, values, "", options, NULL)) != -1) {
        if (option == 'r') {
            arguments->program = optarg;
        } else if (option == 'd') {
            arguments->dir = optarg;
        } else if (option == 's') {
            is_right = parse_number(optarg, UINT64_MAX, &arguments->seed);
        } else if (option == 'n') {
            is_right = parse_number(optarg, LAB_PLACES_MAX - 3, &arguments->servers);
        } else if (option == 't') {
            is_right = parse_number(optarg, 1000000, &arguments->seconds);
        } else if (option == 'f') {
            is_right = parse_number(optarg, 65536, &arguments->disk_mib);
        } else if (option == 'w') {
            arguments->without = optarg;
        } else {
            is_right = option == 'k' && parse_number(optarg, 1000000, &arguments->kills);
        }
    }
    return is_right && optind == count && arguments->program != NULL && arguments->dir != NULL &&
           arguments->servers > 0;
}

/* All data directories come to lie on a small disk. Where nothing may be mounted: false. */
static bool mount_disk(const struct arguments *arguments)
{
    char options[64];

    snprintf(options, sizeof options, "size=%" PRIu64 "m", arguments->disk_mib);
    return arguments->disk_mib == 0 ||
           mount("disk", arguments->dir, "tmpfs", MS_NOSUID | MS_NODEV, options) == 0;
}

int main(int count, char **values)
{
    struct nemesis nemesis = {.arguments = {.seed = 1, .servers = 3, .seconds = 30, .without = ""}};
    const struct arguments *arguments = &nemesis.arguments;
    struct error error = {0};
    bool is_right;

    if (!parse(&nemesis.arguments, count, values)) {
        usage(stderr);
        return 2;
    }
    if (!mount_disk(arguments)) {
        printf("nemesis: skipped: nothing can be mounted at %s\n", arguments->dir);
        return SKIPPED;
    }
    nemesis.arguments.seed = dice_start("nemesis", arguments->seed).state;
    printf("nemesis: --seed %" PRIu64 " --servers %" PRIu64 " --seconds %" PRIu64
           " --kills %" PRIu64 " makes the same choices again\n",
        arguments->seed, arguments->servers, arguments->seconds, arguments->kills);
    nemesis.places = (uint32_t)arguments->servers + 2;
    if (lab_create(nemesis.places, &nemesis.lab, &error) != ERR_OK) {
        printf("nemesis: skipped: %s\n", error.text);
        return SKIPPED;
    }
    CHECK(env_posix_create(&nemesis.env) == ERR_OK);
    CHECK(env_posix_on_signal(nemesis.env, SIGINT, on_signal, &nemesis) == ERR_OK);
    CHECK(env_posix_on_signal(nemesis.env, SIGTERM, on_signal, &nemesis) == ERR_OK);
    trace_set_level(TRACE_ERROR); /* Lost connections are what this is about. */
    nemesis.began_ms = env_now_ms(nemesis.env);
    fleet_create(&(struct fleet_options){.env = nemesis.env,
                     .lab = nemesis.lab,
                     .program = arguments->program,
                     .dir = arguments->dir},
        &nemesis.fleet);
    is_right = run_all(&nemesis);
    printf("nemesis: %s%s\n", is_right ? "passed" : "FAILED: ", nemesis.failure);
    release(&nemesis);
    return is_right ? 0 : 1;
}
