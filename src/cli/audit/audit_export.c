/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/audit_export.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "cli/audit/audit_flags.h"
#include "cli/data_log.h"
#include "cli/history/log/console_entries.h"
#include "cli/history/log/console_log.h"
#include "cli/history/queries/coverage_notes.h"
#include "history/audit/audit_reader.h"
#include "history/coverage/coverage_start.h"
#include "server/history/secret_reader.h"
#include "server/seal_file.h"

struct exporter {
    struct audit_reader reader;
    struct seal_keys roots; /* Those of --data. Without them, arguments of `exec` are masked. */
};

static void exporter_deinit(struct exporter *exporter)
{
    audit_reader_deinit(&exporter->reader);
    seal_keys_deinit(&exporter->roots);
}

static void load_keys(struct exporter *exporter, struct env *env, const char *dir)
{
    if (dir != NULL) {
        (void)!seal_file_load(env, dir, &exporter->roots, &(struct error){0});
    }
}

static void batch_deinit(struct audit_batch *batch)
{
    buffer_deinit(&batch->lines);
}

/* Print the audit events of the entries after index `after`. A closed pipe is not an error. */
static enum err print_events(
    struct exporter *exporter, const struct past_log *log, uint64_t after, struct error *error)
{
    AUTO(secret_reader_deinit) struct secret_reader secrets = {0};
    AUTO(batch_deinit) struct audit_batch batch = {.lines.size_max = AUDIT_EVENT_OUTPUT_MAX};
    struct audit_reader *reader = &exporter->reader;

    secret_reader_init(&secrets, log, &exporter->roots);
    reader->keys = secret_reader_keys(&secrets);
    while (after < reader->last) {
        enum err err = audit_reader_read(reader, log, after, &batch);

        if (err != ERR_OK || batch.last == after) {
            return error_set(error, err != ERR_OK ? err : ERR_NOT_FOUND,
                "cannot read the entries after %" PRIu64 ": %s", after,
                err_text(err != ERR_OK ? err : ERR_NOT_FOUND));
        }
        if (batch.lines.size > 0 &&
            (printf("%.*s", TEXT_OF(batch.lines)) < 0 || fflush(stdout) != 0)) {
            return errno == EPIPE ? ERR_OK
                                  : error_set(error, ERR_IO, "cannot write to standard output");
        }
        after = batch.last;
    }
    return ERR_OK;
}

/* Print the events selected by --from, --to or --last, at most up to the entry `last`. */
static enum err print_range(struct data_log_range range, struct exporter *exporter,
    struct past_log log, uint64_t last, struct error *error)
{
    uint64_t after = range.from != 0 ? range.from - 1 : 0, base;
    enum err err = replay_find_base(&log, &base);

    if (err != ERR_OK) {
        return error_set(error, err, "cannot read the log: %s", err_text(err));
    }
    if (range.last != 0 && range.last < last) {
        after = last - range.last;
    }
    if (range.to != 0 && range.to <= base) {
        return coverage_start_fail_entry(base + 1, "those entries are ", error);
    }
    if (after < base) {
        coverage_notes_print_entries(base + 1);
    }
    exporter->reader.last = range.to != 0 && range.to < last ? range.to : last;
    return print_events(exporter, &log, after > base ? after : base, error);
}

struct exporting {
    struct exporter *exporter;
    struct error *error;
};

static enum err print_part(void *data, struct data_log *data_log, struct data_log_range range)
{
    const struct exporting *exporting = data;
    struct audit_reader *reader = &exporting->exporter->reader;

    audit_reader_deinit(reader);
    reader->uncommitted = data_log->mark.index + 1;
    reader->undone = data_log->kept + 1;
    return print_range(range, exporting->exporter, data_log_read_past(data_log),
        data_log_last(data_log), exporting->error);
}

static struct data_log_range range_of(const struct arguments *arguments)
{
    return (struct data_log_range){arguments->from, arguments->to, arguments->last};
}

static enum exit_code export_offline(
    struct env *env, const struct arguments *arguments, struct exporter *exporter)
{
    AUTO(data_log_close) struct data_log data_log = {0};
    struct error error = {0};
    enum err err;

    if (arguments->data == NULL) {
        (void)fprintf(stderr, "reckon log export: --offline requires --data\n");
        return EXIT_CODE_USAGE;
    }
    err = data_log_open_history(env, arguments->data, &data_log, &(struct past_log){0}, &error);
    if (err == ERR_OK) {
        err = data_log_each_part(&data_log, range_of(arguments), print_part,
            &(struct exporting){exporter, &error}, &error);
    }
    if (err == ERR_OK) {
        return EXIT_CODE_OK;
    }
    (void)fprintf(
        stderr, "reckon log export: %s\n", error.code != ERR_OK ? error.text : err_text(err));
    return err == ERR_CORRUPT ? EXIT_CODE_DAMAGED : EXIT_CODE_FAILED;
}

static enum exit_code export_live(const struct arguments *arguments, struct exporter *exporter)
{
    AUTO(console_close) struct console console = {0};
    AUTO(console_log_close) struct console_log log = {0};
    struct error error = {0};
    enum err err = console_open(&console, arguments, &error);

    if (err == ERR_OK) {
        err = console_entries_await(&console, &error);
    }
    if (err == ERR_OK) {
        err = console_log_open(&console, &log, &error);
    }
    if (err != ERR_OK) {
        return console_fail(&console, "log export", &error);
    }
    err = print_range(range_of(arguments), exporter, log.log, log.log.last_index, &error);
    return err == ERR_OK ? EXIT_CODE_OK : console_fail(&console, "log export", &error);
}

enum exit_code audit_export_run(const struct arguments *arguments)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(audit_flags_deinit) struct audit_flags flags = {0};
    AUTO(exporter_deinit) struct exporter exporter = {.reader.policy = &flags.settings.policy};
    struct error error = {0};

    if (env_posix_create(&env) != ERR_OK) {
        (void)fprintf(stderr, "reckon log export: out of memory\n");
        return EXIT_CODE_FAILED;
    }
    if (audit_flags_load(&flags, env, arguments, &error) != ERR_OK) {
        (void)fprintf(stderr, "reckon log export: %s\n", error.text);
        return EXIT_CODE_USAGE;
    }
    load_keys(&exporter, env, arguments->data);
    return arguments->offline ? export_offline(env, arguments, &exporter)
                              : export_live(arguments, &exporter);
}
