/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Linked into every program whose UBSan checks trap, so that ASan reports the trap with a stack
 * trace whatever the environment is. The trap is SIGILL on amd64 and SIGTRAP on arm64. The value 2
 * keeps cmocka from replacing the handler.
 */
const char *__asan_default_options(void);

const char *__asan_default_options(void)
{
    return "handle_sigill=2:handle_sigtrap=2";
}
