# SPDX-License-Identifier: Apache-2.0
# Linters on what is newer than before.txt.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread")
    return()
endif()
foreach(what c python types)
    add_test(NAME lint/${what} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py
        --build ${PROJECT_BINARY_DIR} ${what})
    set_tests_properties(lint/${what} PROPERTIES LABELS lint ${computes}
        SKIP_RETURN_CODE 77)
endforeach()
# One test for hundreds of files: it starts first, and may take longer than the others.
set_tests_properties(lint/c PROPERTIES TIMEOUT 3600 COST 1000)
