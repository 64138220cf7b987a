/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/certificates/renewal.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/client/reflector.h"
#include "base/auto.h"
#include "base/backoff.h"
#include "base/base64.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "security/pki.h"

#define AUTHORITIES "/apis/reckon.dev/v1/authorities"
#define NEXT "next"
#define REQUESTS "/apis/certificates.k8s.io/v1/certificatesigningrequests"

enum {
    NAME_SIZE = 320,
    WORK_MAX = 256 << 10,
    CERTIFICATE_MAX = 128 << 10,
    /* Delay before renewing again if the node's CAs still lag behind a CA rotation. It doubles
     * each time that the servers answer with such a bundle. */
    AGAIN_MS = 1000,
    CHECK_MIN_MS = 10000, /* Also the polling interval for an unapproved request. */
    CHECK_MAX_MS = 3600 * 1000
};

struct renewal {
    struct renewal_options options;
    char user[PKI_TEXT_MAX + 1];
    uint64_t due_ms;
    struct env_timer *timer;
    struct api_request *request;
    struct reflector *authorities;
    uint64_t failures;
    uint64_t again_ms;
    bool is_outdated;      /* The rotation object was replaced since the last renewal. */
    bool is_confirmed;     /* The servers have sent `trusted` since the rotation object changed. */
    struct buffer trusted; /* The CAs as PEM, with the signing CA first. */
    struct buffer key;     /* The key of the pending request. */
    char name[NAME_SIZE];  /* The request awaiting approval, or "". */
};

static void record_failure(struct renewal *renewal, const char *text)
{
    renewal->failures++;
    trace(TRACE_WARNING, "agent", "cannot renew the node certificate: %s", text);
}

static bool is_current(const struct renewal *renewal);

/* Check again when renewal is due, but at least hourly, because the wall clock may jump. */
static void schedule_check(struct renewal *renewal)
{
    uint64_t now_ms = env_wall_ms(renewal->options.env);
    uint64_t left_ms =
        renewal->due_ms > now_ms + CHECK_MIN_MS ? renewal->due_ms - now_ms : CHECK_MIN_MS;

    left_ms = is_current(renewal) ? left_ms : renewal->again_ms;
    env_timer_start(renewal->timer, left_ms < CHECK_MAX_MS ? left_ms : CHECK_MAX_MS, 0);
}

static void clear_request(struct renewal *renewal)
{
    renewal->name[0] = '\0';
    pki_secret_deinit(&renewal->key);
    renewal->key = (struct buffer){.size_max = PKI_PEM_SIZE_MAX};
}

/* -- CA rotation ------------------------------------------------------------------------------- */

static bool trusts_several_cas(const struct renewal *renewal)
{
    struct bytes rest = buffer_bytes(&renewal->trusted), first, second;

    return pki_next(&rest, &first) && pki_next(&rest, &second);
}

/* Whether the node's CA bundle is what the phase of the rotation to `next` requires. */
static bool matches_phase(const struct renewal *renewal, const struct doc *next)
{
    struct bytes text = GET_TEXT(next, Authority.certificate);
    struct bytes rest = buffer_bytes(&renewal->trusted), block, next_ca;
    unsigned count = 0;
    unsigned position = 0; /* Of the next CA in the bundle, from 1; 0: it is missing. */

    if (!pki_next(&text, &next_ca)) {
        return true;
    }
    while (pki_next(&rest, &block)) {
        count++;
        position = bytes_are_equal(block, next_ca) ? count : position;
    }
    if (TEXT_IS(next, Authority.phase, "trusted")) {
        return position > 0;
    }
    if (TEXT_IS(next, Authority.phase, "signing")) {
        return position == 1;
    }
    return position == 1 && count == 1;
}

/* Whether the node's CA bundle and signing CA match the current phase of the rotation. */
static bool is_current(const struct renewal *renewal)
{
    const struct doc *next;

    if (renewal->authorities == NULL) {
        return true;
    }
    next = reflector_get(renewal->authorities, NEXT);
    if (next != NULL) {
        return !renewal->is_outdated && matches_phase(renewal, next);
    }
    if (renewal->is_confirmed || !reflector_is_synced(renewal->authorities)) {
        return true;
    }
    /* A restore may have discarded the rotation that added a second CA. */
    return !trusts_several_cas(renewal);
}

static void on_ca_changed(
    void *data, struct bytes key, const struct doc *before, const struct doc *now)
{
    struct renewal *renewal = data;

    (void)key;
    renewal->is_confirmed = false;
    renewal->is_outdated = before != NULL && now != NULL && !doc_is_equal(before, now);
    renewal->again_ms = AGAIN_MS;
    /* Defer the check to a timer, so that it runs after the reflector has updated its cache. */
    env_timer_start(renewal->timer, 0, 0);
}

static void on_cas_listed(void *data)
{
    env_timer_start(((struct renewal *)data)->timer, 0, 0);
}

/* -- The response ------------------------------------------------------------------------------ */

static enum err take(struct renewal *renewal, struct bytes encoded, struct error *error)
{
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = CERTIFICATE_MAX};
    struct pki_identity identity;
    struct bytes text, own;
    enum err err;

    TRY(base64_decode(encoded, &certificate));
    TRY(pki_identity_read(buffer_bytes(&certificate), &identity, error));
    TRY(pki_key_match(buffer_bytes(&certificate), buffer_bytes(&renewal->key), error));
    if (!renewal->options.on_renewed(
            renewal->options.data, buffer_bytes(&certificate), buffer_bytes(&renewal->key))) {
        return error_set(error, ERR_UNAVAILABLE, "cannot load the new certificate");
    }
    renewal->due_ms = pki_identity_due_ms(&identity);
    buffer_clear(&renewal->trusted);
    text = buffer_bytes(&certificate);
    (void)pki_next(&text, &own);
    err = buffer_append(&renewal->trusted, text.base, text.size);
    renewal->is_confirmed = true;
    renewal->is_outdated = false;
    if (!is_current(renewal)) {
        renewal->again_ms = backoff_exact(renewal->again_ms, CHECK_MAX_MS, 1);
    }
    return err;
}

static bool is_refused(const struct doc *request)
{
    FOR_EACH (condition, GET_LIST(request, CertificateSigningRequest.status.conditions)) {
        struct bytes type = GET_TEXT(condition, CertificateSigningRequestCondition.type);
        if (text_is(type, "Denied") || text_is(type, "Failed")) {
            return true;
        }
    }
    return false;
}

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct renewal *renewal = data;
    struct bytes certificate = bytes_of(NULL, 0);
    struct error error = {0};

    renewal->request = NULL;
    if (outcome->result == ERR_OK && outcome->doc != NULL) {
        certificate = GET_TEXT(outcome->doc, CertificateSigningRequest.status.certificate);
    }
    if (certificate.size > 0) {
        if (take(renewal, certificate, &error) == ERR_OK) {
            trace(TRACE_INFO, "agent", "renewed the node certificate");
        } else {
            record_failure(renewal, error.text);
        }
        clear_request(renewal);
    } else if (outcome->result != ERR_OK || outcome->doc == NULL || is_refused(outcome->doc)) {
        record_failure(
            renewal, outcome->result != ERR_OK ? outcome->text : "the request was denied");
        clear_request(renewal);
    } else if (renewal->name[0] == '\0') {
        snprintf(renewal->name, sizeof renewal->name, "%.*s",
            TEXT_OF(GET_TEXT(outcome->doc, CertificateSigningRequest.metadata.name)));
        trace(TRACE_WARNING, "agent",
            "the node's new certificate is waiting for approval: kubectl certificate approve %s",
            renewal->name);
    }
    schedule_check(renewal);
}

/* -- The request ------------------------------------------------------------------------------- */

static enum err write_body(struct renewal *renewal, struct tree *tree, struct doc *out_body)
{
    AUTO(buffer_deinit) struct buffer request = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = 2 * PKI_PEM_SIZE_MAX};
    struct doc metadata = doc_object(), spec = doc_object(), usages = doc_array();

    TRY(pki_key_create(&renewal->key, NULL));
    TRY(pki_request_create(
        buffer_bytes(&renewal->key), renewal->user, "system:nodes", &request, NULL));
    TRY(base64_encode(buffer_bytes(&request), &encoded));
    tree_append(tree, &usages, doc_text("digital signature"));
    tree_append(tree, &usages, doc_text("client auth"));
    SET_FIELD(tree, &metadata, ObjectMeta.generateName, doc_text("node-csr-"));
    SET_FIELD(tree, &spec, CertificateSigningRequestSpec.request,
        tree_copy_text(tree, buffer_bytes(&encoded)));
    SET_FIELD(tree, &spec, CertificateSigningRequestSpec.signerName,
        doc_text("kubernetes.io/kube-apiserver-client-kubelet"));
    SET_FIELD(tree, &spec, CertificateSigningRequestSpec.usages, usages);
    *out_body = doc_object();
    SET_FIELD(
        tree, out_body, CertificateSigningRequest.apiVersion, doc_text("certificates.k8s.io/v1"));
    SET_FIELD(
        tree, out_body, CertificateSigningRequest.kind, doc_text("CertificateSigningRequest"));
    SET_FIELD(tree, out_body, CertificateSigningRequest.metadata, metadata);
    SET_FIELD(tree, out_body, CertificateSigningRequest.spec, spec);
    return tree->err;
}

static void send_request(struct renewal *renewal)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    char target[sizeof REQUESTS + 1 + NAME_SIZE];
    struct api_ask ask = {
        .method = "GET", .target = target, .on_answered = on_answered, .data = renewal};
    struct tree tree = {.arena = &arena};
    struct doc body;
    enum err err = ERR_OK;

    if (renewal->request != NULL) {
        return;
    }
    snprintf(target, sizeof target, REQUESTS "/%s", renewal->name);
    if (renewal->name[0] == '\0') {
        ask.method = "POST";
        ask.target = REQUESTS;
        ask.body = &body;
        err = write_body(renewal, &tree, &body);
    }
    if (err == ERR_OK) {
        err = api_client_ask(renewal->options.client, &ask, &renewal->request);
    }
    if (err != ERR_OK) {
        record_failure(renewal, err_text(err));
        clear_request(renewal);
        schedule_check(renewal);
    }
}

static void on_timer_expired(void *data)
{
    struct renewal *renewal = data;

    if (env_wall_ms(renewal->options.env) >= renewal->due_ms || renewal->name[0] != '\0' ||
        !is_current(renewal)) {
        send_request(renewal);
    } else {
        schedule_check(renewal);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static enum err start(struct renewal *renewal, const struct renewal_options *options)
{
    static const struct reflector_hooks hooks = {
        .on_changed = on_ca_changed, .on_synced = on_cas_listed};
    const struct reflector_options authorities = {.env = options->env,
        .client = options->client,
        .path = AUTHORITIES,
        .hooks = &hooks,
        .data = renewal};

    TRY(env_timer_create(options->env, on_timer_expired, renewal, &renewal->timer));
    TRY(buffer_append(&renewal->trusted, options->trusted.base, options->trusted.size));
    return reflector_create(&authorities, &renewal->authorities);
}

enum err renewal_create(const struct renewal_options *options, struct renewal **out_renewal)
{
    struct renewal *renewal = calloc(1, sizeof *renewal);
    enum err err;

    if (renewal == NULL) {
        return ERR_NO_MEMORY;
    }
    renewal->options = *options;
    renewal->due_ms = options->due_ms;
    renewal->again_ms = AGAIN_MS;
    snprintf(renewal->user, sizeof renewal->user, "system:node:%s", options->node);
    clear_request(renewal);
    renewal->trusted = (struct buffer){.size_max = CERTIFICATE_MAX};
    err = start(renewal, options);
    if (err != ERR_OK) {
        renewal_destroy(&renewal);
        return err;
    }
    schedule_check(renewal);
    *out_renewal = renewal;
    return ERR_OK;
}

void renewal_expedite(struct renewal *renewal)
{
    renewal->due_ms = 0;
    schedule_check(renewal);
}

uint64_t renewal_failures(const struct renewal *renewal)
{
    return renewal->failures;
}

void renewal_destroy(struct renewal **pointer)
{
    struct renewal *renewal = *pointer;

    *pointer = NULL;
    if (renewal != NULL) {
        reflector_destroy(&renewal->authorities);
        api_client_cancel(renewal->options.client, &renewal->request);
        env_timer_destroy(&renewal->timer);
        pki_secret_deinit(&renewal->key);
        buffer_deinit(&renewal->trusted);
        free(renewal);
    }
}
