# SPDX-License-Identifier: Apache-2.0
# Run the linters on files that are not listed in before.txt.
if(RECKON_FUZZ OR RECKON_SANITIZE STREQUAL "thread")
    return()
endif()
set(lint ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py --build ${PROJECT_BINARY_DIR})
foreach(what python types javascript)
    add_test(NAME lint/${what} COMMAND ${lint} ${what})
    set_tests_properties(lint/${what} PROPERTIES LABELS lint ${computes} SKIP_RETURN_CODE 77)
endforeach()
add_test(NAME lint/cache COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/cache_test.py)
set_tests_properties(lint/cache PROPERTIES LABELS lint ${computes} SKIP_RETURN_CODE 77)
# clang-tidy starts first and uses the CPU time that the other tests leave, so it may end last.
add_test(NAME lint/c COMMAND nice -n 19 ${lint} ${length} c)
set_tests_properties(lint/c PROPERTIES LABELS lint TIMEOUT 7200 COST 1000 SKIP_RETURN_CODE 77)
