/* SPDX-License-Identifier: Apache-2.0 */
#include "support/csi_paper.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <nghttp2/nghttp2.h>

#include "base/protobuf.h"
#include "base/text.h"

enum { PREFIX_SIZE = 5, HEARD_MAX = 8192, TEXT_SIZE = 512 };

/* One connection, which carries one gRPC call. */
struct visit {
    nghttp2_session *session;
    const char *path, *folder;
    char method[128];
    bool has_timeout;
    uint8_t heard[HEARD_MAX];
    size_t heard_size;
    uint8_t answer[PREFIX_SIZE + TEXT_SIZE];
    size_t answer_size;
    const char *status, *message; /* grpc-status and grpc-message. */
};

/* -- CSI calls --------------------------------------------------------------------------------- */

static void read_text(const struct visit *visit, unsigned number, char out[TEXT_SIZE])
{
    struct bytes rest = bytes_of(visit->heard + PREFIX_SIZE, visit->heard_size - PREFIX_SIZE);
    struct protobuf_item item;

    out[0] = '\0';
    while (rest.size > 0 && protobuf_read(&rest, &item) == ERR_OK) {
        if (item.number == number) {
            (void)snprintf(out, TEXT_SIZE, "%.*s", TEXT_OF(item.bytes));
        }
    }
}

/* Whether the field, a VolumeCapability, asks for a block device. */
static bool wants_device(const struct visit *visit, unsigned number)
{
    struct bytes rest = bytes_of(visit->heard + PREFIX_SIZE, visit->heard_size - PREFIX_SIZE);
    struct protobuf_item item, part;
    bool is_device = false;

    while (rest.size > 0 && protobuf_read(&rest, &item) == ERR_OK) {
        while (item.number == number && item.bytes.size > 0 &&
               protobuf_read(&item.bytes, &part) == ERR_OK) {
            is_device = is_device || part.number == 1;
        }
    }
    return is_device;
}

/* Bind-mount a directory. This is idempotent, as CSI requires. */
static bool mount_folder(const char *from, const char *to)
{
    struct stat a, b;

    (void)mkdir(from, 0777);
    (void)mkdir(to, 0777);
    return stat(from, &a) == 0 && stat(to, &b) == 0 &&
           (a.st_ino == b.st_ino || mount(from, to, NULL, MS_BIND, NULL) == 0);
}

static void say(struct visit *visit, const struct protobuf_writer *writer)
{
    struct bytes message = protobuf_writer_bytes(writer);

    assert_int_equal(writer->err, ERR_OK);
    memcpy(visit->answer + PREFIX_SIZE, message.base, message.size);
    visit->answer_size += message.size;
    visit->answer[3] = (uint8_t)(message.size >> 8);
    visit->answer[4] = (uint8_t)message.size;
}

/* Answer the registrar's GetInfo or the driver's NodeGetInfo. */
static void introduce(struct visit *visit, bool is_registrar)
{
    struct protobuf_writer writer;
    char more[TEXT_SIZE];

    protobuf_writer_init(&writer, TEXT_SIZE);
    if (is_registrar) {
        protobuf_put_bytes(&writer, 4, bytes_of_string("1.2.0"));
        protobuf_put_bytes(&writer, 3, bytes_of_string(visit->path));
        protobuf_put_bytes(&writer, 2, bytes_of_string("paper.example.com"));
        protobuf_put_bytes(&writer, 1, bytes_of_string("CSIPlugin"));
    } else {
        (void)snprintf(more, sizeof more, "%s/nonsense", visit->folder);
        protobuf_put_bytes(&writer, 2, bytes_of_string(access(more, F_OK) == 0 ? "r 1" : "r1"));
        protobuf_put_bytes(&writer, 1, bytes_of_string("paper/rack"));
        protobuf_put_head(&writer, 1, writer.size);
        (void)snprintf(more, sizeof more, "%s/labels", visit->folder);
        for (int i = 0; i < 16 && access(more, F_OK) == 0; i++) {
            const size_t before = writer.size;
            const char key[] = {(char)('a' + i), '\0'};

            protobuf_put_bytes(&writer, 2, bytes_of_string("v"));
            protobuf_put_bytes(&writer, 1, bytes_of_string(key));
            protobuf_put_head(&writer, 1, writer.size - before);
        }
        protobuf_put_head(&writer, 3, writer.size);
        (void)snprintf(more, sizeof more, "%s/more", visit->folder);
        protobuf_put_integer(&writer, 2, access(more, F_OK) == 0 ? 6 : 5);
        protobuf_put_bytes(&writer, 1, bytes_of_string("paper-node"));
    }
    say(visit, &writer);
    protobuf_writer_deinit(&writer);
}

/* Record the registration status by creating the directory "registered" or "refused". */
static void hear_status(const struct visit *visit)
{
    char told[TEXT_SIZE], folder[2 * TEXT_SIZE];

    read_text(visit, 2, told);
    (void)snprintf(
        folder, sizeof folder, "%s/%s", visit->folder, told[0] == '\0' ? "registered" : "refused");
    (void)mkdir(folder, 0700);
}

static bool act(struct visit *visit)
{
    char volume[TEXT_SIZE], second[TEXT_SIZE], third[TEXT_SIZE], fourth[TEXT_SIZE];
    char folder[2 * TEXT_SIZE];

    read_text(visit, 1, volume);
    read_text(visit, 2, second);
    read_text(visit, 3, third);
    read_text(visit, 4, fourth);
    (void)snprintf(folder, sizeof folder, "%s/%s", visit->folder, volume);
    if (strstr(visit->method, "GetInfo") != NULL) {
        introduce(visit, strstr(visit->method, "Registration/") != NULL);
        return true;
    }
    if (strstr(visit->method, "NotifyRegistrationStatus") != NULL) {
        hear_status(visit);
        return true;
    }
    if (strstr(visit->method, "Capabilities") != NULL) {
        static const uint8_t stages[] = {0x0a, 4, 0x0a, 2, 0x08, 1, 0x0a, 4, 0x0a, 2, 0x08, 3};

        memcpy(visit->answer + PREFIX_SIZE, stages, sizeof stages);
        visit->answer_size += sizeof stages;
        visit->answer[4] = sizeof stages;
        return true;
    }
    if (strstr(visit->method, "NodeStage") != NULL) {
        return strcmp(volume, "unknown") != 0 && mount_folder(folder, third);
    }
    if (strstr(visit->method, "NodeExpand") != NULL) {
        (void)snprintf(folder, sizeof folder, "%s/grown", second);
        return mkdir(folder, 0700) == 0;
    }
    if (strstr(visit->method, "NodePublish") != NULL && wants_device(visit, 5)) {
        return mknod(fourth, S_IFBLK | 0600, makedev(7, 0)) == 0 || errno == EEXIST;
    }
    if (strstr(visit->method, "NodePublish") != NULL) {
        return mount_folder(third, fourth);
    }
    return unlink(second) == 0 ||
           (umount2(second, 0) == 0 &&
               (strstr(visit->method, "NodeUnpublish") == NULL || rmdir(second) == 0));
}

/* -- gRPC transport ---------------------------------------------------------------------------- */

static nghttp2_nv field(const char *name, const char *value)
{
    nghttp2_nv made = {.namelen = strlen(name), .valuelen = strlen(value)};

    made.name = (uint8_t *)strdup(name); /* Leaked: the process is short-lived. */
    made.value = (uint8_t *)strdup(value);
    return made;
}

static ssize_t on_wanted(nghttp2_session *session, int32_t id, uint8_t *base, size_t size,
    uint32_t *flags, nghttp2_data_source *source, void *data)
{
    struct visit *visit = data;
    nghttp2_nv trailers[] = {
        field("grpc-status", visit->status), field("grpc-message", visit->message)};

    (void)source;
    (void)size;
    memcpy(base, visit->answer, visit->answer_size);
    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    (void)nghttp2_submit_trailer(session, id, trailers, 2);
    return (ssize_t)visit->answer_size;
}

static int on_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
    size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags, void *data)
{
    struct visit *visit = data;

    (void)session;
    (void)frame;
    (void)flags;
    visit->has_timeout |= text_is(bytes_of(name, name_size), "grpc-timeout");
    if (text_is(bytes_of(name, name_size), ":path")) {
        (void)snprintf(visit->method, sizeof visit->method, "%.*s", (int)value_size, value);
    }
    return 0;
}

static int on_piece(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *base,
    size_t size, void *data)
{
    struct visit *visit = data;

    (void)session;
    (void)flags;
    (void)id;
    if (size > HEARD_MAX - visit->heard_size) {
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    memcpy(visit->heard + visit->heard_size, base, size);
    visit->heard_size += size;
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *data)
{
    const nghttp2_data_provider body = {.read_callback = on_wanted};
    nghttp2_nv headers[] = {field(":status", "200"), field("content-type", "application/grpc")};
    struct visit *visit = data;

    if (frame->hd.stream_id == 0 || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) {
        return 0;
    }
    visit->answer_size = PREFIX_SIZE;
    visit->status = visit->has_timeout && act(visit) ? "0" : "5";
    visit->message = visit->status[0] == '0' ? "" : "no such%20volume";
    return nghttp2_submit_response(session, frame->hd.stream_id, headers, 2, &body);
}

static void serve(int file, const char *path, const char *folder)
{
    struct visit *visit = calloc(1, sizeof *visit);
    nghttp2_session_callbacks *callbacks;
    uint8_t bytes[4096];
    ssize_t size;

    if (visit == NULL || nghttp2_session_callbacks_new(&callbacks) != 0) {
        _exit(1);
    }
    visit->path = path;
    visit->folder = folder;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_field);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_piece);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    if (nghttp2_session_server_new(&visit->session, callbacks, visit) != 0 ||
        nghttp2_submit_settings(visit->session, 0, NULL, 0) != 0) {
        _exit(1);
    }
    while ((size = read(file, bytes, sizeof bytes)) > 0 &&
           nghttp2_session_mem_recv(visit->session, bytes, (size_t)size) == size) {
        const uint8_t *out;
        ssize_t count;

        while ((count = nghttp2_session_mem_send(visit->session, &out)) > 0) {
            if (send(file, out, (size_t)count, MSG_NOSIGNAL) != count) {
                break; /* The client has gone. */
            }
        }
    }
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_session_del(visit->session);
    free(visit);
    close(file);
}

int csi_paper_start(const char *path, const char *folder)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int file = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int process;

    assert_true(file >= 0 && strlen(path) < sizeof address.sun_path);
    memcpy(address.sun_path, path, strlen(path) + 1);
    assert_int_equal(bind(file, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(file, 8), 0);
    process = fork();
    assert_true(process >= 0);
    if (process == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* A failing test skips csi_paper_stop(). */
        for (;;) {
            int visitor = accept(file, NULL, NULL);

            if (visitor < 0) {
                _exit(1);
            }
            serve(visitor, path, folder);
        }
    }
    close(file);
    return process;
}

void csi_paper_stop(int process)
{
    assert_int_equal(kill(process, SIGKILL), 0);
    assert_int_equal(waitpid(process, NULL, 0), process);
}
