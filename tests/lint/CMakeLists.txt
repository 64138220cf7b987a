# SPDX-License-Identifier: Apache-2.0
# Linters on what is newer than before.txt.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread")
    return()
endif()
foreach(what python types)
    add_test(NAME lint/${what} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py
        --build ${PROJECT_BINARY_DIR} ${what})
    set_tests_properties(lint/${what} PROPERTIES LABELS lint ${computes}
        SKIP_RETURN_CODE 77)
endforeach()
# One test for hundreds of files. It starts first and reserves no core: at the lowest priority, it
# uses the CPU time that the other tests leave.
add_test(NAME lint/c COMMAND nice -n 19 ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py
    --build ${PROJECT_BINARY_DIR} c)
set_tests_properties(lint/c PROPERTIES LABELS lint TIMEOUT 10800 COST 1000 SKIP_RETURN_CODE 77)
