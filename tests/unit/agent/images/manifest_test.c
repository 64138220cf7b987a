/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/images/manifest.h"
#include "base/auto.h"

#define HEX "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcde"
#define CONFIG "\"config\":{\"digest\":\"sha256:" HEX "0\",\"size\":7}"
#define LAYER(n, type)                                                                             \
    "{\"mediaType\":\"" type "\",\"digest\":\"sha256:" HEX #n "\",\"size\":" #n "}"
#define OCI "application/vnd.oci.image.layer.v1.tar+gzip"

static enum err decode(struct arena *arena, const char *text, struct manifest *out)
{
    struct error error = {0};
    enum err err = manifest_decode(bytes_of_string(text), arena, out, &error);

    assert_int_equal(error.code, err);
    return err;
}

static void an_image_has_a_configuration_and_layers(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct manifest manifest;
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    assert_int_equal(decode(&arena,
                         "{\"schemaVersion\":2," CONFIG ",\"layers\":[" LAYER(1, OCI) "," LAYER(
                             2, "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip") "]}",
                         &manifest),
        ERR_OK);
    assert_false(manifest.is_list);
    assert_string_equal(manifest.config.digest, "sha256:" HEX "0");
    assert_int_equal(manifest.config.size, 7);
    assert_int_equal(manifest.layers_count, 2);
    assert_int_equal(manifest.layers[1].size, 2);
}

static void a_list_is_searched_by_platform(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    const struct manifest_entry *entry;
    struct manifest manifest;
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    assert_int_equal(decode(&arena,
                         "{\"schemaVersion\":2,\"manifests\":["
                         "{\"digest\":\"sha256:" HEX "1\",\"size\":1},"
                         "{\"digest\":\"sha256:" HEX "2\",\"size\":1,\"platform\":"
                         "{\"os\":\"linux\",\"architecture\":\"arm64\",\"variant\":\"v7\"}},"
                         "{\"digest\":\"sha256:" HEX "3\",\"size\":1,\"platform\":"
                         "{\"os\":\"linux\",\"architecture\":\"arm64\",\"variant\":\"v8\"}}]}",
                         &manifest),
        ERR_OK);
    assert_true(manifest.is_list);
    entry = manifest.entries;
    assert_true(manifest_rank(&entry[0], "amd64", "v1") < MANIFEST_RANKS);
    assert_int_equal(manifest_rank(&entry[2], "amd64", "v4"), MANIFEST_RANKS);
    assert_true(manifest_rank(&entry[2], "arm64", "v8") < manifest_rank(&entry[0], "arm64", "v8"));
    assert_int_equal(decode(&arena,
                         "{\"schemaVersion\":2,\"manifests\":["
                         "{\"digest\":\"sha256:" HEX "1\",\"size\":1,\"platform\":"
                         "{\"os\":\"linux\",\"architecture\":\"amd64\",\"variant\":\"v3\"}},"
                         "{\"digest\":\"sha256:" HEX "2\",\"size\":1,\"platform\":"
                         "{\"os\":\"linux\",\"architecture\":\"amd64\",\"variant\":\"v1\"}}]}",
                         &manifest),
        ERR_OK);
    entry = manifest.entries;
    assert_true(manifest_rank(&entry[1], "amd64", "v3") < manifest_rank(&entry[0], "amd64", "v3"));
    assert_true(manifest_rank(&entry[0], "amd64", "v3") < MANIFEST_RANKS);
    assert_int_equal(manifest_rank(&entry[0], "amd64", "v2"), MANIFEST_RANKS);
}

static void what_is_no_manifest_is_refused(void **cmocka_state)
{
    static const struct {
        const char *text;
        enum err err;
    } cases[] = {
        {"", ERR_MALFORMED},
        {"[]", ERR_UNSUPPORTED},
        {"{\"schemaVersion\":1}", ERR_UNSUPPORTED},
        {"{\"schemaVersion\":2}", ERR_MALFORMED},
        {"{\"schemaVersion\":2," CONFIG "}", ERR_MALFORMED},
        {"{\"schemaVersion\":2," CONFIG ",\"manifests\":[]}", ERR_MALFORMED},
        {"{\"schemaVersion\":2," CONFIG ",\"layers\":[" LAYER(1, "text/plain") "]}",
            ERR_UNSUPPORTED},
        {"{\"schemaVersion\":2,\"manifests\":{}}", ERR_MALFORMED},
        {"{\"schemaVersion\":2,\"manifests\":[{}]}", ERR_MALFORMED},
        {"{\"schemaVersion\":2,\"config\":{\"digest\":\"../../x\",\"size\":1},\"layers\":[]}",
            ERR_MALFORMED},
        {"{\"schemaVersion\":2,\"config\":{\"digest\":\"sha256:" HEX
         "0\",\"size\":-1},\"layers\":[]}",
            ERR_MALFORMED},
    };
    (void)cmocka_state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        AUTO(arena_deinit) struct arena arena = {0};
        struct manifest manifest;

        arena_init(&arena, 1 << 20);
        assert_int_equal(decode(&arena, cases[i].text, &manifest), cases[i].err);
    }
}

static void too_many_layers_are_refused(void **cmocka_state)
{
    AUTO(arena_deinit) struct arena arena = {0};
    static char text[256 << 10];
    struct manifest manifest;
    int size = snprintf(text, sizeof text, "{\"schemaVersion\":2," CONFIG ",\"layers\":[");
    (void)cmocka_state;

    arena_init(&arena, 1 << 20);
    for (int i = 0; i <= MANIFEST_LAYERS_MAX; i++) {
        size += snprintf(
            text + size, sizeof text - (size_t)size, "%s" LAYER(1, OCI), i == 0 ? "" : ",");
    }
    snprintf(text + size, sizeof text - (size_t)size, "]}");
    assert_int_equal(decode(&arena, text, &manifest), ERR_TOO_BIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_image_has_a_configuration_and_layers),
        cmocka_unit_test(a_list_is_searched_by_platform),
        cmocka_unit_test(what_is_no_manifest_is_refused),
        cmocka_unit_test(too_many_layers_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
