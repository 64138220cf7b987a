/* SPDX-License-Identifier: Apache-2.0 */
/* reckon admission status: lists webhooks and policies in execution order, with their problems. */
#include "cli/admission/admission_command.h"

#include "base/auto.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "writer/admission/dynamic/admission_match.h"
#include "writer/admission/dynamic/admission_suspension.h"

struct status {
    struct admission_command command;
    struct doc suspensions;
    char now[TIMESTAMP_SIZE + 1];
};

static struct bytes name_of(const struct doc *object)
{
    return GET_TEXT(object, Object.metadata.name);
}

/* Find the active suspension of a webhook configuration or policy that expires last, or NULL. */
static const struct doc *find_suspension(
    const struct status *status, const char *resource, struct bytes name)
{
    struct bytes end = bytes_of_string(status->now);
    const struct doc *found = NULL;

    for (uint32_t i = 0; i < status->suspensions.count; i++) {
        const struct doc *suspension = &status->suspensions.elements[i];

        if (admission_suspension_covers(suspension, bytes_of_string(resource), name, end)) {
            found = suspension;
            end = GET_TEXT(suspension, AdmissionSuspension.expirationTimestamp);
        }
    }
    return found;
}

/* Add a table row for `rule`, a webhook configuration or a policy. `part` is one of the
 * configuration's webhooks, or the policy's spec. */
static void add_row(struct status *status, const char *resource, const struct doc *rule,
    const struct doc *part, const char *note)
{
    const struct doc *suspension = find_suspension(status, resource, name_of(rule));
    struct text_table *table = &status->command.table;
    struct bytes webhook = GET_TEXT(part, ValidatingWebhook.name);

    text_table_add(
        table, admission_command_name(&status->command, bytes_of_string(resource), name_of(rule)));
    text_table_add(table, webhook.size > 0 ? webhook : bytes_of_string("-"));
    text_table_add(table, GET_TEXT(part, ValidatingWebhook.failurePolicy));
    if (suspension != NULL) {
        text_table_format(table, "suspended until %.*s (%.*s)%s%s",
            TEXT_OF(GET_TEXT(suspension, AdmissionSuspension.expirationTimestamp)),
            TEXT_OF(GET_TEXT(suspension, AdmissionSuspension.reason)), note != NULL ? "; " : "",
            note != NULL ? note : "");
    } else {
        text_table_add(table, bytes_of_string(note != NULL ? note : "active"));
    }
    text_table_end_line(table);
}

/* -- Webhooks ---------------------------------------------------------------------------------- */

/* Fetch an object by name, or return null. A field selector avoids an error if it is missing. */
static struct doc find_object(
    struct admission_command *command, struct bytes path, struct bytes name)
{
    struct doc found = admission_command_list(
        command, text_format(&command->arena, "%.*s?fieldSelector=metadata.name%%3D%.*s",
                     TEXT_OF(path), TEXT_OF(admission_command_escape(command, name))));

    return found.count > 0 ? found.elements[0] : doc_null();
}

/* Return a pod that matches the Service's selector `labels`. If none exists, return a placeholder
 * pod with just those labels. */
static struct doc find_pod(
    struct admission_command *command, struct bytes path, const struct doc *labels)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = LABEL_SELECTOR_SIZE_MAX};
    struct doc pods = doc_array(), pod = doc_object(), metadata = doc_object();
    struct label_selector selector;

    if (label_selector_read_map(labels, &command->arena, &selector) == ERR_OK &&
        label_selector_write(&selector, &text) == ERR_OK) {
        pods = admission_command_list(command,
            text_format(&command->arena, "%.*s/pods?limit=1&labelSelector=%.*s", TEXT_OF(path),
                TEXT_OF(admission_command_escape(command, buffer_bytes(&text)))));
    }
    SET_FIELD(&command->tree, &metadata, ObjectMeta.labels, *labels);
    SET_FIELD(&command->tree, &pod, Pod.metadata, metadata);
    return pods.count > 0 ? pods.elements[0] : pod;
}

/* Describe a misconfiguration of `webhook`, or return NULL. A fail-closed webhook that matches its
 * own pods is a deadlock: once they are gone, none can be created. */
static const char *find_webhook_problem(
    struct admission_command *command, const struct doc *webhook)
{
    const struct doc *reference = GET(webhook, ValidatingWebhook.clientConfig.service);
    struct bytes name = GET_TEXT(reference, AdmissionregistrationServiceReference.namespace);
    struct bytes path = text_format(&command->arena, "/api/v1/namespaces/%.*s",
        TEXT_OF(admission_command_escape(command, name)));
    struct doc service, namespace, pod;
    struct admission_request request = {.operation = ADMISSION_CREATE,
        .resource = builtin_kind(KIND_POD),
        .kind = builtin_kind(KIND_POD),
        .namespace = name,
        .object = &pod};
    struct admission_match match;

    if (reference == NULL) {
        return NULL;
    }
    service = find_object(command, text_format(&command->arena, "%.*s/services", TEXT_OF(path)),
        GET_TEXT(reference, AdmissionregistrationServiceReference.name));
    if (service.type == DOC_NULL) {
        return "its Service does not exist";
    }
    if (!TEXT_IS(webhook, ValidatingWebhook.failurePolicy, "Fail") ||
        !HAS(&service, Service.spec.selector) ||
        admission_match_read(webhook, true, &command->arena, &match) != ERR_OK) {
        return NULL;
    }
    namespace = find_object(command, bytes_of_string("/api/v1/namespaces"), name);
    pod = find_pod(command, path, GET(&service, Service.spec.selector));
    if (!admission_match_holds(&match, &request, &namespace)) {
        return NULL;
    }
    return GET_COUNT(webhook, ValidatingWebhook.matchConditions) > 0
               ? "blocks its own pods when it is down, unless its matchConditions exclude them"
               : "blocks its own pods when it is down";
}

static void add_webhooks(struct status *status, const char *resource, const struct doc *rules)
{
    for (uint32_t i = 0; i < rules->count; i++) {
        FOR_EACH (webhook, GET(&rules->elements[i], ValidatingWebhookConfiguration.webhooks)) {
            add_row(status, resource, &rules->elements[i], webhook,
                find_webhook_problem(&status->command, webhook));
        }
    }
}

/* -- Policies ---------------------------------------------------------------------------------- */

static const char *find_policy_problem(const struct doc *policy, const struct doc *bindings)
{
    for (uint32_t i = 0; i < bindings->count; i++) {
        if (bytes_are_equal(
                GET_TEXT(&bindings->elements[i], ValidatingAdmissionPolicyBinding.spec.policyName),
                name_of(policy))) {
            return HAS(policy, ValidatingAdmissionPolicy.status.typeChecking.expressionWarnings)
                       ? "has type errors: see status.typeChecking"
                       : NULL;
        }
    }
    return "has no binding, and so no effect";
}

static void add_policies(struct status *status, const char *resource, const struct doc *rules)
{
    struct doc bindings = admission_command_list(&status->command,
        bytes_of_string(resource[0] == 'm'
                            ? ADMISSION_COMMAND_RULES "mutatingadmissionpolicybindings"
                            : ADMISSION_COMMAND_RULES "validatingadmissionpolicybindings"));

    for (uint32_t i = 0; i < rules->count; i++) {
        add_row(status, resource, &rules->elements[i],
            GET(&rules->elements[i], ValidatingAdmissionPolicy.spec),
            find_policy_problem(&rules->elements[i], &bindings));
    }
}

enum exit_code run_admission_status(const struct arguments *arguments)
{
    static const char *const titles[] = {"RULE", "WEBHOOK", "ON FAILURE", "STATE"};
    struct status status;
    struct admission_command *command = &status.command;

    admission_command_init(command, arguments);
    timestamp_write(command->env != NULL ? env_wall_ms(command->env) : 0, status.now);
    status.suspensions =
        admission_command_list(command, bytes_of_string(ADMISSION_COMMAND_SUSPENSIONS));
    for (size_t i = 0; i < sizeof titles / sizeof titles[0]; i++) {
        text_table_add(&command->table, bytes_of_string(titles[i]));
    }
    text_table_end_line(&command->table);
    for (size_t i = 0; admission_suspension_resources[i] != NULL; i++) {
        const char *resource = admission_suspension_resources[i];
        struct doc rules = admission_command_list(
            command, text_format(&command->arena, ADMISSION_COMMAND_RULES "%s", resource));

        if (strstr(resource, "webhook") != NULL) {
            add_webhooks(&status, resource, &rules);
        } else if (rules.count > 0) {
            add_policies(&status, resource, &rules);
        }
    }
    return admission_command_finish(command, "admission status");
}
