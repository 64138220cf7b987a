/* SPDX-License-Identifier: Apache-2.0 */
#include "cel_rig.h"
#include "unit/unit.h"

static void holds(const char *source)
{
    struct rig_outcome outcome = rig_run(source, "{}", "null");

    if (!outcome.is_true || outcome.cost > outcome.estimate) {
        fail_msg("%s: cost %zu of %zu; %s", source, (size_t)outcome.cost, (size_t)outcome.estimate,
            outcome.error.text);
    }
}

static void fails(const char *source, const char *message)
{
    struct rig_outcome outcome = rig_run(source, "{}", "null");

    if (outcome.err != ERR_INVALID || strstr(outcome.error.text, message) == NULL) {
        fail_msg("%s: %s", source, outcome.error.text);
    }
}

TEST(strings)
{
    holds("'\\u0100\\U0001F62C\\xff' == '\xc4\x80\xf0\x9f\x98\xac\xc3\xbf' && b'\\?' == b'?'");
    holds("'a\\u00e9'.replace('', '-') == '-a-\\u00e9-' && 'aaa'.replace('a', 'b', 0) == 'aaa'");
    holds(
        "'a\\u00e9'.split('') == ['a', '\\u00e9'] && ''.split(',') == [''] && ''.split('') == []");
    holds("'a,b,c'.split(',', 2) == ['a', 'b,c'] && ['a', 'b'].join('--') == 'a--b'");
    holds("string(1e6) == '1e+06' && string(100000.0) == '100000' && string(0.1) == '0.1'");
    holds("string(duration('-1.5s')) == '-1.5s' && duration('1.5s').getMilliseconds() == 1500");
    fails(
        "'%d'.format(['a'])", "<input>:1:6: the formatting clause does not apply to type: string");
}

TEST(regular_expressions)
{
    holds("'abc 123 45'.find('[0-9]+') == '123' && 'abc'.find('x') == ''");
    holds("'1 22 3'.findAll('[0-9]+') == ['1', '22', '3'] && '1 2'.findAll('[0-9]', 1) == ['1']");
    holds("'baac'.findAll('a*') == ['', 'aa', ''] && 'ab'.matches('^a' + 'b$')");
    fails("false && 'a'.matches('(')", "invalid regular expression: missing )");
    fails("'a'.matches('(' + '')", "invalid regular expression: missing )");
}

TEST(lists_and_sets)
{
    holds("[1, 2, 2].isSorted() && !['b', 'a'].isSorted() && [2, 1, 3].min() == 1");
    holds("['a', 'c', 'b'].max() == 'c' && [1.5, 2.0].sum() == 3.5 && [].sum() == 0");
    holds("[duration('1s'), duration('1m')].sum() == duration('61s')");
    holds("[1, 2, 1].indexOf(1) == 0 && [1, 2, 1].lastIndexOf(1) == 2 && [1].indexOf(5) == -1");
    holds("[3, 1, 2].sort() == [1, 2, 3] && [1, 2, 1].distinct() == [1, 2]");
    holds("['bb', 'a', 'cc', 'd'].sortBy(s, size(s)) == ['a', 'd', 'bb', 'cc']");
    holds("lists.range(4).slice(1, 3).reverse() == [2, 1] && [[1], [2, 3]].flatten() == [1, 2, 3]");
    holds("[1, 2].first().value() == 1 && [1, 2].last().value() == 2 && ![].last().hasValue()");
    holds("[].first() == [].last() && dyn([]).sum() == 0");
    holds("[optional.of(1), optional.none()].unwrapOpt() == [1]");
    holds("sets.contains([1, 2], [2]) && !sets.contains([1], [2]) && sets.contains([], [])");
    holds("sets.equivalent([1, 2, 2], [2, 1]) && !sets.equivalent([1, 2], [1])");
    holds("sets.intersects([1, 2], [3, 2]) && !sets.intersects([1], [])");
    holds("{'a': 1, 'b': 2}.transformMapEntry(k, v, {v: k}) == {1: 'a', 2: 'b'}");
    fails("[1, 1].transformMapEntry(i, v, {v: i})", "repeated key");
    fails("[9223372036854775807, 1].sum()", "integer overflow");
    fails("[].min()", "min called on empty list");
    fails("[1].slice(0, 2)", "out of range");
}

TEST(calendar)
{
    holds("timestamp('2024-12-31T00:00:00Z').getDayOfYear() == 365");
    holds("timestamp('2000-02-29T00:00:00Z').getDate() == 29");
    holds("timestamp('0001-01-01T00:00:00Z').getFullYear('-01:00') == 0");
    holds("timestamp('1969-12-31T23:59:59Z').getDayOfWeek() == 3");
    holds("timestamp('2026-07-01T00:00:00Z').getHours('Europe/Berlin') == 2");
    /* The results are those of date(1). */
    holds("timestamp('2024-07-01T00:00:00Z').getHours('Europe/Berlin') == 2");
    holds("timestamp('1979-07-01T00:00:00Z').getHours('Europe/Berlin') == 1");
    holds("timestamp('1800-01-01T00:00:00Z').getMinutes('Europe/Berlin') == 53");
    holds("timestamp('2012-01-01T00:00:00Z').getHours('Europe/Moscow') == 4");
    holds("timestamp('2099-07-01T00:00:00Z').getHours('Europe/Berlin') == 2");
    holds("timestamp('2100-07-01T00:00:00Z').getHours('Asia/Tokyo') == 9");
    fails("timestamp('2100-07-01T00:00:00Z').getHours('Europe/Berlin')",
        "no rules after 2099 for time zone: Europe/Berlin");
    fails("timestamp(0).getHours('Nowhere')", "unknown time zone: Nowhere");
}

TEST(quantities)
{
    holds("quantity('1Ki') == quantity('1024') && quantity('500m').isLessThan(quantity('1'))");
    holds("quantity('50k').add(20).sub(quantity('100k')).asInteger() == -49980");
    holds("quantity('1.5').asApproximateFloat() == 1.5 && !quantity('1.5').isInteger()");
    holds("sign(quantity('-1')) == -1 && quantity('2').compareTo(quantity('1')) == 1");
    holds("isQuantity('1.3Gi') && !isQuantity('200K') && !quantity('99999999999999G').isInteger()");
    fails("quantity('1.5').asInteger()", "cannot convert");
}

TEST(urls_and_addresses)
{
    holds("isURL('https://example.com') && isURL('/path') && !isURL('../a') && !isURL('')");
    holds("!isURL('https://a b/') && !isURL('https://a:b/') && !isURL('/%zz')");
    holds("url('HTTPS://u:p@example.com:80/').getHost() == 'example.com:80'");
    holds("url('HTTPS://example.com').getScheme() == 'https' && url('/a').getHost() == ''");
    holds("[url('https://[2001:db8::1]:80/')].all(u, u.getHostname() == '2001:db8::1' && "
          "u.getPort() == '80')");
    holds("url('https://example.com/a b/%2F?x#y').getEscapedPath() == '/a%20b/%2F'");
    holds("url('/?b=1&a=x+%79&b=2&c').getQuery() == {'a': ['x y'], 'b': ['1', '2'], 'c': ['']}");
    holds("cidr('10.1.2.3/8').masked() == cidr('10.0.0.0/8') && !isCIDR('10.0.0.0/33')");
    holds("!cidr('0.0.0.0/0').containsIP('::1') && !isIP('::ffff:c0a8:1')");
    fails("url('example.com')", "URL parse error");
}

TEST(named_formats)
{
    holds("!format.dns1123Label().validate('1-a').hasValue()");
    holds("format.dns1035Label().validate('1-a').hasValue()");
    holds("format.dns1123Label().validate('a-').value()[0].contains('RFC 1123')");
    holds("!format.dns1123SubdomainPrefix().validate('a.b-').hasValue()");
    holds("!format.named('qualifiedName').value().validate('example.com/Name').hasValue()");
    holds("!format.named('other').hasValue() && format.labelValue().validate('a b').hasValue()");
    holds("!format.uuid().validate('123e4567-e89b-12d3-a456-426614174000').hasValue()");
    holds(
        "format.uuid().validate('123e4567').hasValue() && format.byte().validate('a').hasValue()");
    holds("!format.date().validate('2024-02-29').hasValue()");
    holds("format.datetime().validate('2024-02-29').hasValue()");
    holds("format.qualifiedName().validate('/').value().all(e, e != '')");
    holds("format.uri().validate('a').hasValue()");
}

TEST(semantic_versions)
{
    holds("[['1.0.0-a', '1.0.0-a.1', '1.0.0-a.b', '1.0.0-b.2', '1.0.0-b.11', '1.0.0', '1.10.0']]"
          ".all(l, l.all(i, v, i == 0 || semver(l[i - 1]).isLessThan(semver(v))))");
    holds("semver('1.2.3+a') == semver('1.2.3+b') && semver('v01.2', true) == semver('1.2.0')");
    holds("[semver('1.2.3')].all(v, [v.major(), v.minor(), v.patch()] == [1, 2, 3])");
    holds("['1.2', 'v1.2.3', '01.2.3', '1.2.3-', '1.2.3-01', '1.2.3+', ''].all(v, !isSemver(v))");
    fails("semver('1')", "invalid semantic version");
}
