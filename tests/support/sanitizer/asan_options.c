/* SPDX-License-Identifier: Apache-2.0 */
/* Linked into every program built with ASan, so that these options apply in any environment. */
const char *__asan_default_options(void);

const char *__asan_default_options(void)
{
    /* Report a UBSan trap with a stack trace. The trap is SIGILL on amd64 and SIGTRAP on arm64.
     * The value 2 keeps cmocka from replacing the handler. */
    return "handle_sigill=2:handle_sigtrap=2:"
           /* If the thread-local variables of a library from dlopen() start 16 bytes into a page,
            * this interceptor records a wrong range, and the leak check crashes on it
            * (google/sanitizers#1322). Leaks are found without the interceptor. */
           "intercept_tls_get_addr=0";
}
