/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/sources/image_sources_linux.h"

#include <stdlib.h>
#include <unistd.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "support/trace_record.h"
#include "unit/unit.h"

#define VERSION "credentialprovider.kubelet.k8s.io/v1"

/* A stand-in, because the clouds' plugins need their clouds. It works only once. */
static const char PLUGIN[] =
    "#!/bin/sh\n"
    "grep -q '\"image\":\"a.example/web\"' && mkdir used || { echo not again >&2; exit 1; }\n"
    "echo '{\"kind\": \"CredentialProviderResponse\", \"apiVersion\": \"" VERSION "\",'\n"
    "echo '\"cacheKeyType\": \"Registry\", \"auth\": {\"a.example\":'\n"
    "echo '{\"username\": \"'$1'\", \"password\": \"'$WORD'\"}}}'\n";
static const char CONFIG[] =
    "kind: CredentialProviderConfig\nproviders:\n- {name: plugin, apiVersion: " VERSION
    ", matchImages: ['*.example'], defaultCacheDuration: 1h, args: [user], env: [{name: WORD, "
    "value: secret}]}";

static enum err ask(
    struct image_sources *sources, const char *image, struct keyring *keyring, struct error *error)
{
    struct reference reference;

    keyring->count = 0;
    assert_int_equal(reference_parse(bytes_of_string(image), &reference, NULL), ERR_OK);
    return image_sources_credentials(sources, &reference, keyring, error);
}

TEST(a_response_is_cached_for_its_scope)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(image_sources_destroy) struct image_sources *sources = NULL;
    char dir[] = "/tmp/reckon-sources-XXXXXX";
    const struct image_sources_options options = {.provider_config = dir, .provider_dir = dir};
    struct keyring keyring = {.arena = &arena};
    struct error error = {0};

    assert_true(mkdtemp(dir) != NULL && chdir(dir) == 0);
    assert_int_equal(
        folder_write("./config.yaml", bytes_of_string(CONFIG), 0600, false, &error), ERR_OK);
    assert_int_equal(image_sources_create(&options, &sources, &error), ERR_NOT_FOUND);
    assert_non_null(strstr(error.text, "--image-credential-provider-config: "));
    error = (struct error){0};
    assert_int_equal(
        folder_write("./plugin", bytes_of_string(PLUGIN), 0700, false, &error), ERR_OK);
    assert_int_equal(image_sources_create(&options, &sources, &error), ERR_OK);
    assert_int_equal(ask(sources, "a.example/web:1", &keyring, &error), ERR_OK);
    assert_int_equal(ask(sources, "a.example/other", &keyring, &error), ERR_OK);
    assert_string_equal(keyring.credentials[0].user, "user");
    assert_string_equal(keyring.credentials[0].password, "secret");
    assert_int_equal(ask(sources, "b.example/web", &keyring, &error), ERR_IO);
    assert_non_null(strstr(error.text, "not again"));
    assert_int_equal(ask(sources, "quay.io/a/web", &keyring, &error), ERR_OK);
    assert_int_equal(keyring.count, 0);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
}

/* The warnings of one call of the provider by an agent with `count` environment variables. */
static unsigned warnings_with_variables(size_t count)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(image_sources_destroy) struct image_sources *sources = NULL;
    char dir[] = "/tmp/reckon-sources-XXXXXX", variable[] = "PATH=/usr/bin:/bin";
    const struct image_sources_options options = {.provider_config = dir, .provider_dir = dir};
    struct keyring keyring = {.arena = &arena};
    char *variables[130] = {0}, **own = environ;
    struct error error = {0};
    struct buffer lines;
    unsigned warnings;
    enum err err;

    assert_true(mkdtemp(dir) != NULL && chdir(dir) == 0);
    assert_int_equal(
        folder_write("./config.yaml", bytes_of_string(CONFIG), 0600, false, &error), ERR_OK);
    assert_int_equal(
        folder_write("./plugin", bytes_of_string(PLUGIN), 0700, false, &error), ERR_OK);
    assert_int_equal(image_sources_create(&options, &sources, &error), ERR_OK);
    for (size_t i = 0; i < count; i++) {
        variables[i] = variable;
    }
    trace_record_start(&lines);
    environ = variables;
    err = ask(sources, "a.example/web", &keyring, &error);
    environ = own;
    warnings = trace_record_count(&lines, "provider plugin gets only 128");
    trace_record_stop(&lines);
    assert_int_equal(err, ERR_OK);
    assert_int_equal(folder_remove(dir, &error), ERR_OK);
    return warnings;
}

TEST(too_many_environment_variables_cause_a_warning)
{
    assert_int_equal(warnings_with_variables(128), 0);
    assert_int_equal(warnings_with_variables(129), 1);
}
