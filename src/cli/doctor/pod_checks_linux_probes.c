/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the host's firewall lets root reach a pod, but not the user that runs the probes. */
#include "cli/doctor/pod_checks_linux_impl.h"

#include <netinet/in.h>
#include <stdio.h>
#include <sys/fsuid.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/confinement/confinement_linux.h"
#include "agent/images/folder_linux.h"
#include "agent/stream/pod_dial_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"

static uint16_t port_of_probe(const struct doc *container, const struct doc *probe)
{
    const struct doc *port = GET(probe, Probe.httpGet.port);

    port = port != NULL ? port : GET(probe, Probe.tcpSocket.port);
    port = port != NULL ? port : GET(probe, Probe.grpc.port);
    if (port == NULL || port->type != DOC_STRING) {
        return port != NULL && port->type == DOC_INT ? (uint16_t)port->integer : 0;
    }
    FOR_EACH (named, GET_LIST(container, Container.ports)) {
        if (bytes_are_equal(GET_TEXT(named, ContainerPort.name), doc_bytes(port))) {
            return (uint16_t)GET_INT(named, ContainerPort.containerPort);
        }
    }
    return 0;
}

uint16_t pod_checks_probe_port(const struct doc *pod)
{
    FOR_EACH (container, GET_LIST(pod, Pod.spec.containers)) {
        const struct doc *const probes[] = {GET(container, Container.startupProbe),
            GET(container, Container.readinessProbe), GET(container, Container.livenessProbe)};

        for (size_t i = 0; i < sizeof probes / sizeof probes[0]; i++) {
            const uint16_t port = port_of_probe(container, probes[i]);

            if (port != 0) {
                return port;
            }
        }
    }
    return 0;
}

/* nftables' skuid and iptables' owner match compare the file system IDs of a socket's creator. */
static enum err connect_as(uid_t id, const struct pod_dial_target *target, struct error *error)
{
    AUTO(folder_close) int fd = -1;
    enum err err;

    (void)setfsgid(id);
    (void)setfsuid(id);
    err = pod_dial_address("", target, &fd, error);
    (void)setfsuid(geteuid());
    (void)setfsgid(getegid());
    return err;
}

/* setfsuid(2) reports no errors, but returns the previous ID. */
static bool can_act_as(uid_t id)
{
    (void)setfsuid(id);
    return (uid_t)setfsuid(geteuid()) == id;
}

enum outcome { USER_CONNECTS, ONLY_ROOT_CONNECTS, NEITHER_CONNECTS };

/* The user gets a second attempt, in case the container has just started to listen. */
static enum outcome compare_users(const struct pod_dial_target *target, struct error *error)
{
    if (connect_as(CONFINEMENT_NOBODY, target, error) == ERR_OK) {
        return USER_CONNECTS;
    }
    if (connect_as(0, target, error) != ERR_OK) {
        return NEITHER_CONNECTS;
    }
    return connect_as(CONFINEMENT_NOBODY, target, error) == ERR_OK ? USER_CONNECTS
                                                                   : ONLY_ROOT_CONNECTS;
}

enum err pod_checks_test_probes(const char *netns, struct bytes pod, struct pod_dial_target target,
    struct doctor_finding *finding, struct error *error)
{
    AUTO(folder_close) int listener = -1;
    enum outcome outcome;

    if (!can_act_as(CONFINEMENT_NOBODY)) {
        return error_set(error, ERR_FORBIDDEN, "cannot act as the user %d", CONFINEMENT_NOBODY);
    }
    outcome = compare_users(&target, error);
    /* A container that its probes keep restarting may not be listening just now. */
    if (outcome == NEITHER_CONNECTS) {
        TRY(pod_dial_listen(netns, &target, &listener, error));
        outcome = compare_users(&target, error);
    }
    if (outcome == USER_CONNECTS) {
        (void)snprintf(finding->text, sizeof finding->text,
            "the user %d, which runs the probes, reaches pod %.*s", CONFINEMENT_NOBODY,
            TEXT_OF(pod));
        return ERR_OK;
    }
    finding->state = outcome == ONLY_ROOT_CONNECTS ? DOCTOR_ERROR : DOCTOR_WARNING;
    (void)snprintf(finding->next, sizeof finding->next, "nft list ruleset");
    if (outcome == ONLY_ROOT_CONNECTS) {
        (void)snprintf(finding->text, sizeof finding->text,
            "root reaches pod %.*s, but the user nobody (%d) does not (%.100s): probes, pulls and "
            "cluster DNS run as that user, so the host's firewall must allow its connections",
            TEXT_OF(pod), CONFINEMENT_NOBODY, error->text);
    } else {
        (void)snprintf(finding->text, sizeof finding->text,
            "neither root nor the user nobody (%d) reaches pod %.*s from this node, on its probe's "
            "port or on a test port: %.100s",
            CONFINEMENT_NOBODY, TEXT_OF(pod), error->text);
    }
    return ERR_OK;
}
