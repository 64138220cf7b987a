/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/s3_signature.h"

#include "base/auto.h"
#include "base/text.h"
#include "unit/unit.h"

TEST(the_signature_is_that_of_botocore)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1024};
    const struct s3_header headers[] = {
        {"host", "s3.test"}, {"range", NULL}, {"x-amz-content-sha256", "UNSIGNED-PAYLOAD"}};
    const struct s3_signed_request request = {"GET", "/b", "token=a%2Bb", headers, 3,
        "UNSIGNED-PAYLOAD", "20260102T030405Z", "eu-west-1"};
    const struct s3_credentials credentials = {
        .access_key = bytes_of_string("id"), .secret_key = bytes_of_string("secret")};

    assert_int_equal(s3_signature_write(&request, &credentials, &out), ERR_OK);
    assert_true(text_is(buffer_bytes(&out),
        "AWS4-HMAC-SHA256 Credential=id/20260102/eu-west-1/s3/aws4_request, "
        "SignedHeaders=host;x-amz-content-sha256, "
        "Signature=50d13d1fe4b5cfb92c17a012cffa40bb061445c6e6ee30ae8cd3f84b2503c87e"));
}
