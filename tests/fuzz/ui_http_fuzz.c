/* SPDX-License-Identifier: Apache-2.0 */
/* A browser's connection to the web UI: no request is forwarded without the token. The first part
 * is the request, where "$" stands for the token. The others are the API's response. */
#include "base/check.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_world.h"
#include "ui/ui_http.h"

#define SERVER "node:8080"

enum { STEP_MS = 10, REQUEST_MAX = 64 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

struct rig {
    struct fuzz_world world;
    struct buffer request;
    const char *token;
};

static enum err connect_api(void *data, struct env_stream **out_stream)
{
    struct rig *rig = data;

    CHECK(memmem(rig->request.base, rig->request.size, rig->token, strlen(rig->token)) != NULL);
    if (rig->world.script.size == 0) {
        return ERR_CONNECTION;
    }
    *out_stream = fuzz_stream_open(rig->world.env, FUZZ_WORLD_SERVER, NULL);
    return ERR_OK;
}

static void write_request(struct rig *rig, struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        struct bytes piece =
            text.base[i] == '$' ? bytes_of_string(rig->token) : bytes_of(text.base + i, 1);

        CHECK(buffer_append(&rig->request, piece.base, piece.size) == ERR_OK);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    struct rig rig = {.request.size_max = REQUEST_MAX};
    struct ui_http_options options = {
        .address = SERVER, .connect = connect_api, .data = &rig, .session = bytes_of_string("{}")};
    struct bytes rest = bytes_of(base, size), text;
    struct env_stream *browser;
    struct ui_http *http;

    if (!fuzz_input_next(&rest, &text)) {
        return 0;
    }
    fuzz_world_init(&rig.world);
    rig.world.script = rest;
    options.env = rig.world.env;
    CHECK(ui_http_create(&options, &http, NULL) == ERR_OK);
    rig.token = strchr(ui_http_url(http), '=') + 1;
    write_request(&rig, text);
    browser = fuzz_stream_open(rig.world.env, SERVER, NULL);
    fuzz_stream_send(browser, buffer_bytes(&rig.request));
    /* The size decides at which point the browser or the server goes away. */
    fuzz_world_run(&rig.world, size % 8 == 0 ? UI_HTTP_TIMEOUT_MS + STEP_MS : size % STEP_MS + 1);
    if (size % 3 == 0) {
        env_stream_destroy(&browser);
        fuzz_world_run(&rig.world, STEP_MS);
    }
    ui_http_destroy(&http);
    env_stream_destroy(&browser);
    fuzz_world_deinit(&rig.world);
    buffer_deinit(&rig.request);
    return 0;
}
