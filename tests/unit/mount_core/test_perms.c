/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <sys/stat.h>

#include "fusefs/core/read/perms.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/options/options.h"

static char digest[] = "digest";
static char bob[] = "bob:hash";
static char world[] = "world";
static char anyone[] = "anyone";
static char ip[] = "ip";
static char address[] = "10.0.0.1";
static char x509[] = "x509";
static char super_password[] = "super:pw";
static char superb_password[] = "superb:pw";
static char password[] = "bob:pw";

static const struct identity nobody;

static unsigned granted(struct ACL *entries, int count, bool with_bob)
{
    struct ACL_vector acl = { count, entries };
    struct auth auth = { digest, password };
    return perms_granted(&acl, &(struct auth_list){ &auth, with_bob ? 1 : 0 }, &nobody);
}

static void test_only_what_can_match_counts(void **state)
{
    (void)state;
    struct ACL entries[] = { { 31, { digest, bob } }, { 1, { world, anyone } } };
    assert_int_equal(granted(entries, 2, false), 1);
    assert_int_equal(granted(entries, 2, true), 31);
    assert_int_equal(granted(entries, 1, false), 0);
    struct ACL by_address[] = { { 3, { ip, address } } };
    assert_int_equal(granted(by_address, 1, false), 3);
    struct ACL by_certificate[] = { { 3, { x509, anyone } } };
    assert_int_equal(granted(by_certificate, 1, true), 0);
}

static void test_super_user(void **state)
{
    (void)state;
    struct ACL entries[] = { { 1, { digest, bob } } };
    struct ACL_vector acl = { 1, entries };
    struct auth super = { digest, super_password };
    assert_int_equal(perms_granted(&acl, &(struct auth_list){ &super, 1 }, &nobody), PERMS_ALL);
    struct auth similar = { digest, superb_password };
    assert_int_equal(perms_granted(&acl, &(struct auth_list){ &similar, 1 }, &nobody), 0);
}

static void test_login(void **state)
{
    (void)state;
    static char sasl[] = "sasl";
    static char alice[] = "alice@REALM";
    struct ACL entries[] = { { 3, { sasl, alice } } };
    struct ACL_vector acl = { 1, entries };
    const struct auth_list none = { NULL, 0 };
    assert_int_equal(perms_granted(&acl, &none, &nobody), 0);
    assert_int_equal(
        perms_granted(&acl, &none, &(struct identity){ .has_login = true, .name = "alice@REALM" }),
        3);
    assert_int_equal(
        perms_granted(&acl, &none, &(struct identity){ .has_login = true, .name = "alice" }), 0);
    /* As long as it is not known who we are. */
    assert_int_equal(perms_granted(&acl, &none, &(struct identity){ .has_login = true }), 3);
    assert_int_equal(
        perms_granted(&acl, &none,
                      &(struct identity){ .has_login = true, .is_super = true, .name = "root" }),
        PERMS_ALL);
}

static void test_certificate(void **state)
{
    (void)state;
    static char web[] = "CN=web,O=Test\\, Inc";
    struct ACL entries[] = { { 3, { x509, web } } };
    struct ACL_vector acl = { 1, entries };
    const struct auth_list none = { NULL, 0 };
    assert_int_equal(perms_granted(&acl, &none, &nobody), 0);
    assert_int_equal(
        perms_granted(&acl, &none, &(struct identity){ .subject = "CN=web,O=Test\\, Inc" }), 3);
    assert_int_equal(perms_granted(&acl, &none, &(struct identity){ .subject = "CN=web" }), 0);
}

static void test_mode(void **state)
{
    (void)state;
    assert_int_equal(perms_mask_mode(S_IFREG | 0644, PERMS_ALL), S_IFREG | 0644);
    assert_int_equal(perms_mask_mode(S_IFREG | 0644, 1), S_IFREG | 0444);
    assert_int_equal(perms_mask_mode(S_IFREG | 0644, 2), S_IFREG | 0200);
    assert_int_equal(perms_mask_mode(S_IFREG | 0666, 4), S_IFREG);
    assert_int_equal(perms_mask_mode(S_IFDIR | 0755, 1 | 2), S_IFDIR | 0555);
    assert_int_equal(perms_mask_mode(S_IFDIR | 0755, 1 | 4), S_IFDIR | 0755);
    assert_int_equal(perms_mask_mode(S_IFDIR | 0755, 1 | 8), S_IFDIR | 0755);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_what_can_match_counts),
        cmocka_unit_test(test_super_user),
        cmocka_unit_test(test_login),
        cmocka_unit_test(test_certificate),
        cmocka_unit_test(test_mode),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
