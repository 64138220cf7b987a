/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/pod_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/network/cidr.h"
#include "base/auto.h"
#include "base/text.h"

static const char *const protocols[] = {
    [NETWORK_TCP] = "tcp", [NETWORK_UDP] = "udp", [NETWORK_SCTP] = "sctp"};

bool pod_record_is_uid(const char *pod_uid)
{
    size_t size = strlen(pod_uid);

    return size > 0 && size <= POD_RECORD_UID_MAX &&
           strspn(pod_uid, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-") ==
               size;
}

static struct pod_record *allocate(const char *pod_uid, size_t ports_count)
{
    struct pod_record *record = calloc(1, sizeof *record + ports_count * sizeof record->ports[0]);

    if (record != NULL) {
        snprintf(record->pod_uid, sizeof record->pod_uid, "%s", pod_uid);
        list_init(&record->link);
    }
    return record;
}

enum err pod_record_create(
    const struct network_pod *pod, struct pod_record **out_record, struct error *error)
{
    AUTO(pod_record_destroy) struct pod_record *record = NULL;

    if (!pod_record_is_uid(pod->pod_uid)) {
        return error_set(error, ERR_INVALID, "\"%.64s\" is not a valid UID", pod->pod_uid);
    }
    if (pod->ports_count > NETWORK_PORTS_MAX) {
        return error_set(error, ERR_TOO_MANY, "too many host ports: %zu, the limit is %d",
            pod->ports_count, NETWORK_PORTS_MAX);
    }
    record = allocate(pod->pod_uid, pod->ports_count);
    if (record == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory for a pod");
    }
    (void)snprintf(record->namespace, sizeof record->namespace, "%s",
        pod->namespace != NULL ? pod->namespace : "");
    for (; record->ports_count < pod->ports_count; record->ports_count++) {
        const struct network_port *from = &pod->ports[record->ports_count];
        struct pod_record_port *to = &record->ports[record->ports_count];

        to->protocol = from->protocol;
        to->host_port = from->host_port;
        to->container_port = from->container_port;
        if (from->host_ip != NULL && from->host_ip[0] != '\0' &&
            !cidr_read_address(from->host_ip, &to->host_ip)) {
            return error_set(
                error, ERR_INVALID, "hostIP \"%.64s\" is not an IPv4 address", from->host_ip);
        }
    }
    *out_record = record;
    record = NULL;
    return ERR_OK;
}

void pod_record_destroy(struct pod_record **record)
{
    free(*record);
    *record = NULL;
}

const char *pod_record_protocol(enum network_protocol protocol)
{
    return protocols[protocol];
}

static enum err append_line(struct buffer *buffer, const char *line, int size)
{
    return buffer_append(buffer, line, (size_t)size);
}

enum err pod_record_write(const struct pod_record *record, struct buffer *buffer)
{
    char address[CIDR_TEXT_MAX];
    char line[128];
    enum err err;

    cidr_write_address(record->address, address);
    err = append_line(buffer, line, snprintf(line, sizeof line, "address %s\n", address));
    if (err == ERR_OK && record->address6.size > 0) {
        char text[IP_TEXT_MAX];

        ip_write(&record->address6, text);
        err = append_line(buffer, line, snprintf(line, sizeof line, "address6 %s\n", text));
    }
    for (size_t i = 0; i < record->ports_count && err == ERR_OK; i++) {
        const struct pod_record_port *port = &record->ports[i];

        cidr_write_address(port->host_ip, address);
        err = append_line(buffer, line,
            snprintf(line, sizeof line, "port %s %u %u %s\n", protocols[port->protocol],
                port->host_port, port->container_port, address));
    }
    return err == ERR_OK ? buffer_append(buffer, "end\n", 4) : err;
}

static bool read_address(struct bytes text, uint32_t *out_address)
{
    char copy[CIDR_TEXT_MAX];

    if (text.size == 0 || text.size >= sizeof copy) {
        return false;
    }
    memcpy(copy, text.base, text.size);
    copy[text.size] = '\0';
    return cidr_read_address(copy, out_address);
}

static bool read_number(struct bytes *rest, uint16_t *out_number)
{
    struct bytes word;
    uint64_t value;

    if (!text_next(rest, ' ', &word) || !text_read_uint(word, &value) || value > UINT16_MAX) {
        return false;
    }
    *out_number = (uint16_t)value;
    return true;
}

static bool read_port(struct bytes rest, struct pod_record_port *port)
{
    struct bytes word;
    size_t protocol = 0;

    if (!text_next(&rest, ' ', &word)) {
        return false;
    }
    while (protocol <= NETWORK_SCTP && !text_is(word, protocols[protocol])) {
        protocol++;
    }
    port->protocol = (enum network_protocol)protocol;
    return protocol <= NETWORK_SCTP && read_number(&rest, &port->host_port) &&
           read_number(&rest, &port->container_port) && read_address(rest, &port->host_ip);
}

static bool read_line(struct bytes line, struct pod_record *record)
{
    struct bytes word;

    if (!text_next(&line, ' ', &word)) {
        return false;
    }
    if (text_is(word, "address")) {
        return record->address == 0 && read_address(line, &record->address);
    }
    if (text_is(word, "address6")) {
        return ip_read(line, &record->address6) && record->address6.size == IP_V6_SIZE;
    }
    return text_is(word, "port") && record->ports_count < NETWORK_PORTS_MAX &&
           read_port(line, &record->ports[record->ports_count++]);
}

enum err pod_record_read(const char *pod_uid, struct bytes text, struct pod_record **out_record)
{
    AUTO(pod_record_destroy) struct pod_record *record = NULL;
    struct bytes line;
    bool is_ended = false;

    if (!pod_record_is_uid(pod_uid) || text.size > POD_RECORD_SIZE_MAX) {
        return ERR_CORRUPT;
    }
    record = allocate(pod_uid, NETWORK_PORTS_MAX);
    if (record == NULL) {
        return ERR_NO_MEMORY;
    }
    while (text_next(&text, '\n', &line)) {
        if (!is_ended && text_is(line, "end")) {
            is_ended = true;
        } else if (line.size > 0 && (is_ended || !read_line(line, record))) {
            return ERR_CORRUPT;
        }
    }
    if (!is_ended || record->address == 0) {
        return ERR_CORRUPT;
    }
    *out_record = record;
    record = NULL;
    return ERR_OK;
}
