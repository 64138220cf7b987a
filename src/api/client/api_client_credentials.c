/* SPDX-License-Identifier: Apache-2.0 */
/* Changes the credentials of an API client, and holds back requests that wait for new ones. */
#include "api/client/api_client_impl.h"

void api_client_wake(struct api_client *client)
{
    if (!client->is_woken) {
        client->is_woken = true;
        env_timer_start(client->timer, 0, 0);
    }
}

enum err api_client_set_authorization(struct api_client *client, struct bytes value)
{
    const struct bytes parts[] = {
        bytes_of_string("Authorization: "), value, bytes_of_string("\r\n")};
    enum err err = ERR_OK;

    for (size_t i = 0; i < value.size; i++) {
        if (value.base[i] < ' ' || value.base[i] > '~') {
            return ERR_INVALID;
        }
    }
    buffer_clear(&client->authorization);
    for (size_t i = 0; value.size > 0 && err == ERR_OK && i < sizeof parts / sizeof parts[0]; i++) {
        err = buffer_append(&client->authorization, parts[i].base, parts[i].size);
    }
    if (err != ERR_OK) {
        buffer_clear(&client->authorization);
    }
    return err;
}

bool api_client_reauthorize(struct api_client *client, struct api_request *request)
{
    if (client->on_unauthorized == NULL || request->has_waited) {
        return false;
    }
    if (request->renewals != client->renewals) { /* They were renewed after it was sent. */
        request->deadline_ms = env_now_ms(client->env) + request->timeout_ms;
        return true;
    }
    request->has_waited = true;
    request->not_before_ms = UINT64_MAX;
    request->deadline_ms = UINT64_MAX;
    client->on_unauthorized(client->data);
    return true;
}

void api_client_resume(struct api_client *client)
{
    client->renewals++;
    for (struct list *link = client->waiting.next; link != &client->waiting; link = link->next) {
        struct api_request *request = LIST_ITEM(link, struct api_request, link);

        if (request->not_before_ms == UINT64_MAX) {
            request->not_before_ms = 0;
            request->deadline_ms = env_now_ms(client->env) + request->timeout_ms;
        }
    }
    api_client_wake(client);
}

void api_client_reconnect(struct api_client *client)
{
    for (size_t i = 0; i < client->slots_count; i++) {
        client->slots[i].is_retired = true;
    }
    api_client_wake(client);
}
