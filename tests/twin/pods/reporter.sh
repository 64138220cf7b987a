#!/twin/sh
# SPDX-License-Identifier: Apache-2.0
# The program of every container, hook and probe. The name of the link selects the job.
# /twin-out is a directory of the test, with the pod's journal and each container's settings.
PATH=/twin
own=/twin-out/$TWIN_NAME
first_umask=$(umask)
umask 0
. "$own.settings"

log() { line="$TWIN_NAME $*" && echo "${line//$'\n'/ }" >>/twin-out/journal; }
# Nobody writes to this FIFO. Unlike sleep, read needs no process.
pause() { read -r -t 0.3 _ <>/twin-out/fifo; }
linger() { read -r -t 2 _ <>/twin-out/fifo; }
await() { until "$@"; do pause; done; }

report() {
    {
        printf '## process\ncwd %s\numask %s\narguments %s\n' "$(pwd -P)" "$first_umask" "$words"
        [ $$ != 1 ] || echo "pid 1"
        [ ! -t 1 ] || echo "terminal yes"
        echo "## env"
        tr '\n\0' '~\n' </proc/$$/environ
        echo "## namespace"
        stat -Lc '%n %i' /proc/self/ns/ipc /proc/self/ns/net /proc/self/ns/pid /proc/self/ns/uts
        echo "## mode"
        stat -c '%n %A %u:%g' / . /dev/* /etc/hosts /etc/hostname /etc/resolv.conf
        [ -z "$mounts" ] || find $mounts -exec stat -c '%n %A %u:%g' {} +
        echo "## text"
        grep -s '' /proc/self/status /proc/self/mountinfo /proc/$$/limits /proc/$$/oom_score_adj \
            /etc/hosts /etc/hostname /etc/resolv.conf $kernel_files \
            ${mounts:+$(find $mounts -type f)}
    } >"$own.new" 2>/dev/null
    mv "$own.new" "$own.report"
}

finish() {
    echo "last words of run $run"
    [ -z "$message" ] || echo "message of run $run" >"$message"
    rm -f "$own".fail-* "$own.run"
    log exit
    exit "$1"
}

case ${0##*/} in
http)
    read -r method path _
    [ "$path" != /stop ] || log "preStop $method"
    while read -r line && [ ${#line} -gt 1 ]; do :; done
    case $path in
    /odd)
        printf 'HTTP/1.1  200\r\nFolded: a\r\n b\r\nSpace : c\r\nContent-Length: 9\r\n'
        printf 'Transfer-Encoding: chunked\r\n\r\n2 \r\nok\r\n0\r\n\r\n' ;;
    /slow)
        printf 'HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\n'
        linger
        log "preStop $method"
        printf ok ;;
    *) printf 'HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n' ;;
    esac ;;
postStart | preStop)
    await test -e "$own.run"
    pause # A node that does not wait for the hook gets the order wrong.
    [ "$1" != slow ] || linger
    log "${0##*/} $(id -u):$(id -G) $(pwd -P) $*"
    [ "$1" != fail ] ;;
*Probe)
    log "${0##*/} $(id -u):$(id -G) $(pwd -P) $*"
    [ "$0" != /twin/startupProbe ] || await test -e "$own.run"
    [ ! -e "$own.fail-${0##*/}" ] ;;
*)
    words=$(printf '[%s]' "$0" "$@" | tr '\n' '~')
    for signal in TERM USR1; do
        trap "log signal $signal; pause; finish 0" $signal
    done
    run=$(($(grep -c "^$TWIN_NAME start$" /twin-out/journal) + 1))
    [ "$1" != slow ] || linger
    for port in $ports; do
        nc -ll -p "$port" -e /twin/http &>/dev/null &
    done
    log start
    echo $run >"$own.run"
    if [ -n "$is_init" ]; then
        await test ! -e "$own.hold"
        report
        [ "$1 $run" != "fail 1" ] || finish 3
        finish 0
    fi
    while :; do
        # On a terminal, mv without -f asks a non-root user before it replaces the last order.
        if [ -e "$own.order" ] && mv -f "$own.order" "$own.taken"; then
            . "$own.taken"
        fi
        read -r newest <"$own.run"
        [ "${newest:-$run}" = $run ] || log duplicate
        pause
    done ;;
esac
