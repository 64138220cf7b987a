/* SPDX-License-Identifier: Apache-2.0 */
#include "support/confinement/scripted_child.h"

#include <sys/socket.h>

#include "agent/images/folder_linux.h"
#include "base/check.h"

static struct scripted_child create(void)
{
    int ends[2];

    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    return (struct scripted_child){
        .child = {.name = "fake", .process = {.channel = ends[0]}}, .peer = ends[1]};
}

struct scripted_child scripted_child_of(const struct scripted_message *script)
{
    const struct scripted_child scripted = create();

    for (; script->content != NULL; script++) {
        CHECK(child_send(scripted.peer, script->type, bytes_of(script->content, script->size),
                  -1) == ERR_OK);
    }
    CHECK(shutdown(scripted.peer, SHUT_WR) == 0);
    return scripted;
}

struct scripted_child scripted_child_of_bytes(struct bytes bytes)
{
    const struct scripted_child scripted = create();

    CHECK(folder_write_all(scripted.peer, bytes) == ERR_OK);
    CHECK(shutdown(scripted.peer, SHUT_WR) == 0);
    return scripted;
}

void scripted_child_deinit(struct scripted_child *scripted)
{
    folder_close(&scripted->child.process.channel);
    folder_close(&scripted->peer);
}
