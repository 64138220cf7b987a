/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the quota, policy, webhook or other object that a refusal to create pods names. */
#include "history/incidents/incidents_impl.h"

#include "base/text.h"
#include "state/object_peek.h"

enum naming {
    NAMED,        /* The text after the marker is the object's name, */
    NAMES_A_PART, /* or the name of a webhook in it. */
    UNNAMED,      /* Any object of the kind. */
    NAMESPACE     /* The workload's namespace. */
};

static const struct refusal {
    const char *marker; /* A part of the message, as kube-apiserver words it. */
    enum builtin kind;
    enum naming naming;
    bool is_missing; /* The pod is refused because the object does not exist. */
    const char *relation;
} refusals[] = {
    {"exceeded quota: ", KIND_RESOURCE_QUOTA, NAMED, false, "the quota that refuses its pods"},
    {"failed quota: ", KIND_RESOURCE_QUOTA, NAMED, false, "the quota that refuses its pods"},
    {" usage per ", KIND_LIMIT_RANGE, UNNAMED, false, "a limit range that refuses its pods"},
    {" ratio per ", KIND_LIMIT_RANGE, UNNAMED, false, "a limit range that refuses its pods"},
    {"serviceaccount \"", KIND_SERVICE_ACCOUNT, NAMED, true, "the service account of its pods"},
    {"no PriorityClass with name ", KIND_PRIORITY_CLASS, NAMED, true,
        "the priority class of its pods"},
    {"RuntimeClass \"", KIND_RUNTIME_CLASS, NAMED, true, "the runtime class of its pods"},
    {"violates PodSecurity", KIND_NAMESPACE, NAMESPACE, false,
        "the Pod Security level of its namespace"},
    {"ValidatingAdmissionPolicy '", KIND_VALIDATING_ADMISSION_POLICY, NAMED, false,
        "the policy that refuses its pods"},
    {"with binding '", KIND_VALIDATING_ADMISSION_POLICY_BINDING, NAMED, false,
        "the policy binding that refuses its pods"},
    {"webhook \"", KIND_VALIDATING_WEBHOOK_CONFIGURATION, NAMES_A_PART, false,
        "the webhook that refuses its pods"},
    {"webhook \"", KIND_MUTATING_WEBHOOK_CONFIGURATION, NAMES_A_PART, false,
        "the webhook that refuses its pods"},
};

struct suspect {
    const struct refusal *refusal;
    struct bytes name; /* From the message. */
};

static struct bytes name_after(struct bytes message, const char *marker)
{
    const uint8_t *end = message.base + message.size;
    const uint8_t *name =
        (const uint8_t *)memmem(message.base, message.size, marker, strlen(marker)) +
        strlen(marker);
    size_t size = 0;

    while (name + size < end && strchr("\"', :", name[size]) == NULL) {
        size++;
    }
    return bytes_of(name, size);
}

/* Only the limit of a resource that the message names matters, and only if it became tighter. */
static enum incident_weight weigh_quota(
    const struct incident_analysis *analysis, const struct diff_field *field)
{
    static const char prefix[] = "spec.hard";
    struct bytes message = analysis->report.message, name = field->path;

    if (!text_begins(name, prefix)) {
        return text_begins(name, "spec.") ? WEIGHT_PLAUSIBLE : WEIGHT_NONE;
    }
    name = bytes_of(name.base + sizeof prefix,
        name.size < sizeof prefix ? 0
                                  : name.size - sizeof prefix - (name.base[name.size - 1] == ']'));
    /* The message begins with the resource "pods" in any case. */
    message = name_after(message, " quota: ");
    message.size =
        analysis->report.message.size - (size_t)(message.base - analysis->report.message.base);
    return incidents_is_lowered(field) &&
                   memmem(message.base, message.size, name.base, name.size) != NULL
               ? WEIGHT_SPECIFIC
               : WEIGHT_NONE;
}

static enum incident_weight weigh(struct incident_dependency *dependency,
    const struct past_change *change, const struct diff_field *field)
{
    const struct suspect *suspect = dependency->data;
    const struct refusal *refusal = suspect->refusal;
    struct bytes body = change->after == NULL ? bytes_of(NULL, 0) : object_body(change->after);

    if (refusal->is_missing || change->after == NULL) {
        return refusal->is_missing && change->after == NULL ? WEIGHT_CERTAIN : WEIGHT_NONE;
    }
    if (refusal->naming == NAMES_A_PART &&
        memmem(body.base, body.size, suspect->name.base, suspect->name.size) == NULL) {
        return WEIGHT_NONE;
    }
    if (refusal->kind == KIND_RESOURCE_QUOTA && field != NULL) {
        return weigh_quota(dependency->analysis, field);
    }
    if (refusal->naming == NAMESPACE) {
        return field != NULL && symptom_mentions(field->path, "pod-security.kubernetes.io/enforce")
                   ? WEIGHT_SPECIFIC
                   : WEIGHT_NONE;
    }
    return field == NULL || !text_begins(field->path, "metadata.") ? WEIGHT_SPECIFIC : WEIGHT_NONE;
}

void incidents_examine_admission(struct incident_analysis *analysis)
{
    struct bytes message = analysis->report.message;

    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        struct suspect suspect = {.refusal = &refusals[i]};
        /* What the last pod was admitted under is not the cause. */
        struct incident_dependency dependency = {.analysis = analysis,
            .kind = refusals[i].kind,
            .after =
                analysis->last_created != 0 ? analysis->last_created : analysis->holder_created,
            .weigh = weigh,
            .data = &suspect,
            .candidate.relation = refusals[i].relation};

        if (!symptom_mentions(message, refusals[i].marker)) {
            continue;
        }
        suspect.name = name_after(message, refusals[i].marker);
        if (refusals[i].naming == NAMED || refusals[i].naming == NAMESPACE) {
            dependency.name = refusals[i].naming == NAMED ? suspect.name : analysis->namespace;
        }
        incidents_examine(&dependency);
    }
}
