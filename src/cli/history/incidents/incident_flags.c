/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/incidents/incident_flags.h"

#include "base/text.h"
#include "base/try.h"
#include "server/alerts/incident_alerts.h"

enum { INTERVAL_S = 15, TIMEOUT_S = 30, MS_PER_S = 1000 };

/* End the first address, and return the next one or NULL. An address may contain commas, so one
 * only separates if a URL or an absolute path follows. */
static char *split_address(char *list)
{
    for (char *comma = strchr(list, ','); comma != NULL; comma = strchr(comma + 1, ',')) {
        const struct bytes rest = bytes_of_string(comma + 1);

        if (text_begins(rest, "http://") || text_begins(rest, "https://") ||
            text_begins(rest, "/")) {
            *comma = '\0';
            return comma + 1;
        }
    }
    return NULL;
}

static enum err init_webhooks(struct incident_flags *flags, struct env *env, struct error *error)
{
    struct incident_settings *settings = &flags->settings;

    settings->webhooks = flags->posters;
    for (char *next = flags->addresses.text; next != NULL;) {
        const char *address = next;

        next = split_address(next);
        if (settings->is_receiver && next != NULL) {
            return error_set(error, ERR_INVALID, "the format receiver takes one address");
        }
        if (settings->webhooks_count == INCIDENT_WEBHOOKS_MAX) {
            return error_set(error, ERR_INVALID, "more than %d addresses", INCIDENT_WEBHOOKS_MAX);
        }
        TRY(json_poster_init(
            &flags->posters[settings->webhooks_count++], env, address, TIMEOUT_S, error));
    }
    return ERR_OK;
}

enum err incident_flags_load(struct incident_flags *flags, struct env *env,
    const struct arguments *arguments, struct error *error)
{
    const char *format = arguments->incident_webhook_format;
    struct incident_settings *settings = &flags->settings;
    enum err err;

    settings->interval_ms =
        MS_PER_S *
        (arguments->given[FLAG_incident_interval] ? arguments->incident_interval : INTERVAL_S);
    settings->is_receiver = format != NULL && strcmp(format, "receiver") == 0;
    settings->labels = bytes_of_string(arguments->incident_labels.text);
    if (arguments_list(&arguments->incident_webhook) == NULL) {
        return format == NULL && settings->labels.size == 0
                   ? ERR_OK
                   : error_set(error, ERR_INVALID,
                         "--incident-webhook-format and --incident-labels need --incident-webhook");
    }
    if (settings->interval_ms == 0) {
        return error_set(
            error, ERR_INVALID, "--incident-webhook has no effect with --incident-interval 0");
    }
    if (!incident_alerts_check_labels(settings->labels)) {
        return error_set(error, ERR_INVALID,
            "--incident-labels: expected NAME=VALUE with a Prometheus label name other than "
            "alertname, namespace and workload");
    }
    flags->addresses = arguments->incident_webhook;
    err = init_webhooks(flags, env, error);
    error_prefix(error, "--incident-webhook");
    return err;
}

void incident_flags_deinit(struct incident_flags *flags)
{
    for (size_t i = 0; i < flags->settings.webhooks_count; i++) {
        json_poster_deinit(&flags->posters[i]);
    }
}
