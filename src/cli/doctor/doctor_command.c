/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon doctor: diagnoses this machine or a running cluster, and suggests commands to fix it.
 */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/audit/audit_status.h"
#include "cli/console_query.h"
#include "cli/doctor/autoscaler_check.h"
#include "cli/doctor/child_check.h"
#include "cli/doctor/cluster_check.h"
#include "cli/doctor/confinement_check.h"
#include "cli/doctor/controller_check.h"
#include "cli/doctor/credential_check.h"
#include "cli/doctor/doctor_machine_linux.h"
#include "cli/doctor/memory_check.h"
#include "cli/doctor/migration_check.h"
#include "cli/doctor/node_login_check.h"
#include "cli/doctor/pod_checks_linux.h"
#include "cli/doctor/rbac_check.h"
#include "cli/doctor/retention_check.h"
#include "cli/doctor/volume_check_linux.h"
#include "cli/doctor/write_conflicts.h"
#include "cli/history/fork/console_fork.h"
#include "cli/output/shown_print.h"
#include "cli/output/terminal_style_linux.h"
#include "cli/output/word_wrap.h"
#include "cli/recovery/backup_status.h"
#include "cli/recovery/restore_review.h"
#include "cli/service/server_user_linux.h"
#include "cli/syntax/default_data.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "security/pki_identity.h"
#include "server/data_dir.h"
#include "state/level.h"

enum { ARENA_MAX = 64 << 20, PAGE = 500, NAMES_SHOWN_MAX = 200 };

/* Warn in the last tenth of a certificate's validity period. */
enum { DAY_MS = 86400000, EXPIRY_WARNING_DIVISOR = 10 };

struct report {
    bool is_json;
    bool has_error;
};

static void print_finding(void *data, const struct doctor_finding *finding)
{
    static const char *const states[] = {"fine", "warning", "trouble"};
    static const char *const labels[] = {"ok", "warning", "error"};
    struct report *report = data;
    char label[96];

    report->has_error |= finding->state == DOCTOR_ERROR;
    if (report->is_json) {
        printf(
            "{\"name\":\"%s\",\"state\":\"%s\",\"text\":", finding->name, states[finding->state]);
        shown_text_print_json(stdout, bytes_of_string(finding->text));
        printf(",\"next\":");
        shown_text_print_json(stdout, bytes_of_string(finding->next));
        printf("}\n");
        return;
    }
    (void)snprintf(label, sizeof label, "%-8s %-13s ", labels[finding->state], finding->name);
    if (terminal_style_of(stdout).columns > 0) {
        word_wrap_print(stdout, label, bytes_of_string(finding->text), WORD_WRAP_TEXT);
        if (finding->next[0] != '\0') {
            word_wrap_print(stdout, "         run:          ", bytes_of_string(finding->next),
                WORD_WRAP_COMMAND);
        }
        return;
    }
    printf("%s", label);
    shown_text_print(stdout, bytes_of_string(finding->text), false);
    if (finding->next[0] != '\0') {
        printf("; run: ");
        shown_text_print(stdout, bytes_of_string(finding->next), false);
    }
    printf("\n");
}

/* -- Server checks ----------------------------------------------------------------------------- */

static void check_quota(const struct machine_usage *usage, struct report *report)
{
    struct doctor_finding finding = {.name = "state quota"};
    bool is_over = machine_is_over_quota(usage);

    if (usage->quota == 0) {
        return;
    }
    snprintf(finding.text, sizeof finding.text, "%" PRIu64 " of %" PRIu64 " MiB used%s",
        usage->size >> 20, usage->quota >> 20,
        is_over ? ": writes that grow the state are refused; delete objects or raise "
                  "--max-state-size"
                : "");
    if (usage->size >= usage->quota / 5 * 4) {
        finding.state = is_over ? DOCTOR_ERROR : DOCTOR_WARNING;
        snprintf(finding.next, sizeof finding.next, "reckon log show --last 20");
    }
    print_finding(report, &finding);
}

static void check_audit(const struct status_audit *audit, struct report *report)
{
    struct doctor_finding finding = audit_status_finding(audit);

    if (audit->is_enabled) {
        print_finding(report, &finding);
    }
}

static void check_backup(
    const struct console *console, struct status_record *record, struct report *report)
{
    struct doctor_finding finding;

    if (record->backup.state != STATUS_BACKUP_NONE) {
        backup_status_ask_leader(console, record);
        backup_status_describe(&record->backup, &finding);
        print_finding(report, &finding);
    }
    if (backup_status_describe_gaps(&record->backup.gaps, &finding)) {
        print_finding(report, &finding);
    }
}

static void check_witness(const struct status_witness *witness, struct report *report)
{
    struct doctor_finding finding = {.name = "witness"};

    if (witness->state == STATUS_WITNESS_NONE) {
        return;
    }
    snprintf(finding.text, sizeof finding.text,
        "the witness has confirmed the log up to entry %" PRIu64, witness->index);
    if (witness->state == STATUS_WITNESS_CONTRADICTS) {
        finding.state = DOCTOR_ERROR;
        snprintf(finding.text, sizeof finding.text,
            "the log is inconsistent with the witness's checkpoint: entries were lost or the log "
            "was rewritten; see the server's log output for details");
        snprintf(finding.next, sizeof finding.next, "journalctl -u reckon-server -g witness");
    } else if (witness->state == STATUS_WITNESS_AWAY) {
        finding.state = DOCTOR_WARNING;
        snprintf(finding.text, sizeof finding.text,
            "the witness is not confirming checkpoints; the last one covers the log up to entry "
            "%" PRIu64,
            witness->index);
        snprintf(finding.next, sizeof finding.next, "journalctl -u reckon-server -g witness");
    }
    print_finding(report, &finding);
}

/* Report the certificate that expires first: the administrator's, the CA's or, with --data, the
 * server's. */
static void check_certificates(struct console *console, struct report *report)
{
    AUTO(buffer_deinit) struct buffer server = {0};
    const char *const names[] = {"admin", "CA", "server"};
    struct doctor_finding finding = {.name = "certificates"};
    struct bytes texts[] = {
        buffer_bytes(&console->certificate), buffer_bytes(&console->authority), {0}};
    uint64_t now_ms = env_wall_ms(console->env);
    uint64_t first_ms = UINT64_MAX;
    uint64_t validity_ms = 0;
    size_t first = 0;

    buffer_init(&server, DATA_FILE_SIZE_MAX);
    if (console->arguments->data != NULL &&
        data_dir_read(console->env, console->arguments->data, DATA_FILE_SERVER_CERTIFICATE, &server,
            NULL) == ERR_OK) {
        texts[2] = buffer_bytes(&server);
    }
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct pki_identity identity;
        if (texts[i].size > 0 && pki_identity_read(texts[i], &identity, NULL) == ERR_OK &&
            identity.not_after_ms < first_ms) {
            first_ms = identity.not_after_ms;
            validity_ms = identity.not_after_ms - identity.not_before_ms;
            first = i;
        }
    }
    snprintf(finding.text, sizeof finding.text, "the %s certificate expires in %" PRIu64 " days",
        names[first], first_ms > now_ms ? (first_ms - now_ms) / DAY_MS : 0);
    if (first_ms < now_ms + validity_ms / EXPIRY_WARNING_DIVISOR) {
        finding.state = DOCTOR_WARNING;
        snprintf(finding.next, sizeof finding.next, "systemctl restart reckon-server");
    }
    print_finding(report, &finding);
}

/* -- Checks of API objects --------------------------------------------------------------------- */

static enum err on_level_read(void *data, const struct state_record *record, struct error *error)
{
    struct doctor_finding *finding = data;
    struct level_record level;

    (void)error;
    if (level_decode(record->body, &level) != ERR_OK || level.level >= LEVEL_NEWEST) {
        return ERR_OK;
    }
    snprintf(finding->text, sizeof finding->text,
        "the cluster is at level %u of %d: some servers run an older version", level.level,
        LEVEL_NEWEST);
    finding->state = DOCTOR_WARNING;
    snprintf(finding->next, sizeof finding->next, "reckon version --cluster");
    return ERR_OK;
}

static enum err check_level(struct console *console, struct report *report, struct error *error)
{
    struct state_query query = {.kind = STATE_QUERY_LIST,
        .key = object_key_of(LEVEL_GROUP, LEVEL_RESOURCE, "", ""),
        .limit = STATE_QUERY_LIST_MAX};
    struct doctor_finding finding = {
        .name = "level", .text = "all servers support the newest cluster level"};

    TRY(console_query_read(console, &query, on_level_read, &finding, error));
    print_finding(report, &finding);
    return ERR_OK;
}

struct nodes {
    uint32_t count;
    uint32_t ready;
    char down[NAMES_SHOWN_MAX];     /* The name of one node that is not ready. */
    uint32_t isolated_count;        /* Nodes with NetworkUnavailable=True. */
    char isolated[NAMES_SHOWN_MAX]; /* The name of one node without a network. */
    char cause[NAMES_SHOWN_MAX];    /* Its NetworkUnavailable message. */
    uint32_t addressed_count;       /* Nodes that have reported an address. */
    struct confinement_check confinement;
    struct child_check children;
};

static enum err on_node(void *data, const struct state_record *record, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct nodes *nodes = data;
    struct object_key key;
    const struct doc *unavailable;
    struct doc node;

    TRY(object_key_decode(record->key, &key));
    TRY(doc_msgpack_decode(record->body, &arena, &node, error));
    nodes->count++;
    confinement_check_add(&nodes->confinement, key.name, &node);
    child_check_add(&nodes->children, key.name, &node);
    nodes->addressed_count += GET_COUNT(&node, Node.status.addresses) > 0;
    unavailable = condition_find(&node, "NetworkUnavailable");
    if (TEXT_IS(unavailable, NodeCondition.status, "True")) {
        nodes->isolated_count++;
        snprintf(nodes->isolated, sizeof nodes->isolated, "%.*s", TEXT_OF(key.name));
        snprintf(nodes->cause, sizeof nodes->cause, "%.*s",
            TEXT_OF(GET_TEXT(unavailable, NodeCondition.message)));
    }
    if (condition_is_true(&node, "Ready")) {
        nodes->ready++;
    } else {
        snprintf(nodes->down, sizeof nodes->down, "%.*s", TEXT_OF(key.name));
    }
    return ERR_OK;
}

static void check_networks(const struct nodes *nodes, struct report *report)
{
    struct doctor_finding finding = {
        .name = "node network", .text = "no node has the condition NetworkUnavailable"};

    if (nodes->isolated_count > 0) {
        finding.state = DOCTOR_ERROR;
        snprintf(finding.text, sizeof finding.text,
            "%u of %u nodes have the condition NetworkUnavailable; %s: %s", nodes->isolated_count,
            nodes->count, nodes->isolated, nodes->cause);
        snprintf(finding.next, sizeof finding.next, "kubectl describe node %s", nodes->isolated);
    }
    print_finding(report, &finding);
}

static enum err on_api_slice(void *data, const struct state_record *record, struct error *error)
{
    (void)record;
    (void)error;
    *(bool *)data = true;
    return ERR_OK;
}

/* Check the EndpointSlice default/kubernetes, which exists only while a server has an address that
 * pods can use. */
static enum err check_api(struct console *console, struct report *report, struct error *error)
{
    struct state_query query = {.kind = STATE_QUERY_GET,
        .key = object_key_of("discovery.k8s.io", "endpointslices", "default", "kubernetes")};
    struct doctor_finding finding = {
        .name = "API endpoints", .text = "the Service default/kubernetes has endpoints"};
    bool has_endpoints = false;
    enum err err = console_query_read(console, &query, on_api_slice, &has_endpoints, error);

    if (err != ERR_OK && err != ERR_NOT_FOUND) {
        return err;
    }
    *error = (struct error){0};
    if (!has_endpoints) {
        finding = (struct doctor_finding){.name = finding.name,
            .state = DOCTOR_WARNING,
            .text = "pods cannot reach the API: no server serves it at an IP address other than "
                    "loopback; set \"api: 0.0.0.0:6443\" in /etc/reckon/server.yaml",
            .next = "systemctl restart reckon-server reckon-agent"};
    }
    print_finding(report, &finding);
    return ERR_OK;
}

static enum err check_nodes(struct console *console, struct report *report, struct error *error)
{
    struct state_query query = {
        .kind = STATE_QUERY_LIST, .key = object_key_of("", "nodes", "", ""), .limit = PAGE};
    struct doctor_finding finding = {.name = "nodes"};
    struct nodes nodes = {0};

    TRY(console_query_read(console, &query, on_node, &nodes, error));
    snprintf(
        finding.text, sizeof finding.text, "%u of %u nodes are ready", nodes.ready, nodes.count);
    if (nodes.count == 0) {
        finding.state = DOCTOR_WARNING;
        snprintf(finding.text, sizeof finding.text, "the cluster has no nodes: pods stay Pending");
        snprintf(finding.next, sizeof finding.next, "reckon token create --data %s",
            console->arguments->data != NULL ? console->arguments->data
                                             : DEFAULT_DATA_ROOT "/server");
    } else if (nodes.ready < nodes.count) {
        finding.state = DOCTOR_ERROR;
        snprintf(finding.next, sizeof finding.next, "kubectl describe node %s", nodes.down);
    }
    print_finding(report, &finding);
    confinement_check_report(&nodes.confinement, print_finding, report);
    child_check_report(&nodes.children, print_finding, report);
    if (nodes.addressed_count == 0) {
        return ERR_OK; /* No node has an address, so skip the network checks. */
    }
    check_networks(&nodes, report);
    return check_api(console, report, error);
}

/* Say if this is a fork, so that its problems are not mistaken for those of the source cluster. */
static void check_fork(const char *words, struct report *report)
{
    struct doctor_finding finding = {.name = "fork"};

    if (words[0] != '\0') {
        snprintf(finding.text, sizeof finding.text, "this is %s", words);
        print_finding(report, &finding);
    }
}

static enum err check_cluster(struct console *console, struct report *report, struct error *error)
{
    struct status_record record;
    struct member_survey survey;
    char fork[CONSOLE_FORK_TEXT_MAX];

    TRY(console_status(console, &record, error));
    TRY(console_fork_read(console, fork, error));
    check_fork(fork, report);
    member_survey_take(console, &record, &survey);
    cluster_check_servers(&survey, print_finding, report);
    retention_check_run(&record, env_wall_ms(console->env), print_finding, report);
    check_quota(&record.replica.state, report);
    memory_check_run(&survey, print_finding, report);
    check_audit(&record.audit, report);
    check_witness(&record.witness, report);
    if (fork[0] == '\0') {
        cluster_check_backup(&survey, print_finding, report);
    }
    check_backup(console, &record, report);
    check_certificates(console, report);
    credential_check_run(console, print_finding, report);
    TRY(check_level(console, report, error));
    TRY(rbac_check_cluster(console, print_finding, report, error));
    controller_check_run(console, &record, print_finding, report);
    TRY(autoscaler_check_run(console, print_finding, report, error));
    write_conflicts_check(console, print_finding, report);
    TRY(check_nodes(console, report, error));
    return restore_review_check(console, print_finding, report, error);
}

/* Run the pod network checks if there is an agent directory at, in or next to `data`. */
static void check_pods(const char *data, struct report *report)
{
    static const char *const suffixes[] = {"", "/agent", "/../agent"};
    char dir[PATH_MAX];

    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        if (snprintf(dir, sizeof dir, "%s%s", data, suffixes[i]) < (int)sizeof dir &&
            pod_checks_is_node(dir)) {
            volume_check_run(dir, print_finding, report);
            if (node_login_check_run(dir, print_finding, report)) {
                pod_checks_run(dir, print_finding, report);
            }
            return;
        }
    }
}

enum exit_code run_doctor(const struct arguments *arguments)
{
    struct report report = {.is_json = arguments->json};
    const char *data = arguments->data != NULL ? arguments->data : DEFAULT_DATA_ROOT;

    if (arguments->server == NULL) {
        doctor_machine_check(data, print_finding, &report);
        migration_check_run("/etc/kubernetes", print_finding, &report);
        server_user_check(print_finding, &report);
        check_pods(data, &report);
    }
    if (arguments->server != NULL || arguments->login != NULL || arguments->context != NULL ||
        (arguments->data != NULL && !pod_checks_is_node(data))) {
        AUTO(console_close) struct console console = {0};
        struct error error = {0};
        enum err err = console_open(&console, arguments, &error);

        if (err == ERR_OK) {
            err = check_cluster(&console, &report, &error);
        }
        if (err != ERR_OK) {
            return console_fail(&console, "doctor", &error);
        }
    }
    return report.has_error ? EXIT_CODE_FAILED : EXIT_CODE_OK;
}
