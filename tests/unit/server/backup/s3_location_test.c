/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/s3_location.h"

#include "unit/unit.h"

TEST(the_region_comes_from_an_amazon_endpoint)
{
    static const char *const cases[][2] = {{"s3.eu-west-1.amazonaws.com", "eu-west-1"},
        {"s3-us-west-2.amazonaws.com", "us-west-2"},
        {"s3.dualstack.cn-north-1.amazonaws.com.cn", "cn-north-1"},
        {"s3.amazonaws.com", "us-east-1"}, {"s3.eu-west-1.amazonaws.com.test", "us-east-1"}};
    struct s3_location location;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        s3_location_init(&location, bytes_of_string(cases[i][0]), NULL);
        assert_string_equal(location.region, cases[i][1]);
    }
}

TEST(a_redirect_stays_with_the_service)
{
    const struct s3_response moved = {.endpoint = "bucket.s3-eu-west-1.amazonaws.com"};
    struct s3_location location;

    s3_location_init(&location, bytes_of_string("s3.amazonaws.com"), NULL);
    assert_false(s3_location_follow(&location, &(struct s3_response){.endpoint = "other.test"}));
    assert_false(s3_location_follow(
        &location, &(struct s3_response){.endpoint = "a", .region = "other.test/"}));
    assert_true(s3_location_follow(&location, &moved));
    assert_string_equal(location.host, "s3.eu-west-1.amazonaws.com");
    assert_false(s3_location_follow(&location, &moved));
    s3_location_init(&location, bytes_of_string("s3.test"), "eu-west-1");
    assert_false(s3_location_follow(&location, &moved));
    assert_false(
        s3_location_follow(&location, &(struct s3_response){.endpoint = "s3.test:1@other.test"}));
}

TEST(a_service_on_ec2_is_not_amazon_s3)
{
    static const char host[] = "ec2-192-0-2-1.compute-1.amazonaws.com";
    struct s3_location location;

    s3_location_init(&location, bytes_of_string(host), NULL);
    assert_string_equal(location.region, "us-east-1");
    assert_true(s3_location_follow(
        &location, &(struct s3_response){.endpoint = "other.test", .region = "eu-west-1"}));
    assert_string_equal(location.host, host);
}
