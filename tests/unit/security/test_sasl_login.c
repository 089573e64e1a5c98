/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#include "common/security/sasl_client.h"
#include "server/net/sasl_login.h"

static struct sasl_identity identity;

static int set_up(void **state)
{
    (void)state;
    static const char text[] = "Server { x.DigestLoginModule required user_bob=\"bobsecret\" "
                               "\"user_a@b c\"=\"p\xc3\xbc\"; };";
    char path[] = "/tmp/test_sasl.XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
    close(fd);
    const struct sasl_identity_options o = {
        .path = path, .section = "Server", .service = "zookeeper", .domain = "zk-sasl-md5"
    };
    assert_int_equal(sasl_identity_open(&o, &identity), 1);
    unlink(path);
    return sasl_login_start_library();
}

static int tear_down(void **state)
{
    (void)state;
    sasl_identity_close(&identity);
    return 0;
}

/* Both sides speak until one has an end. The result is the server's. */
static enum sasl_outcome log_in(const char *user, const char *password, char *told, size_t size)
{
    const struct sasl_client_options o = { "zookeeper", "zk-sasl-md5", user, password };
    struct sasl_client *client = sasl_client_begin(&o);
    struct sasl_login *login = sasl_login_new(&identity);
    struct buf said = BUF_EMPTY;
    struct buf answered = BUF_EMPTY;
    bool has_answer;
    enum sasl_outcome theirs = SASL_LOGIN_GOES_ON;
    enum sasl_outcome ours = SASL_LOGIN_GOES_ON;
    while (ours == SASL_LOGIN_GOES_ON) {
        buf_reset(&said);
        theirs = sasl_client_take(client, answered.data, answered.len, &said, &has_answer);
        assert_int_equal(theirs, SASL_LOGIN_GOES_ON);
        assert_true(has_answer);
        buf_reset(&answered);
        ours = sasl_login_take(login, said.data, said.len, &answered, &has_answer);
    }
    if (ours == SASL_LOGIN_DONE) {
        /* The server proves itself, too, and nothing is to be said to that. */
        assert_true(has_answer);
        buf_reset(&said);
        theirs = sasl_client_take(client, answered.data, answered.len, &said, &has_answer);
        assert_int_equal(theirs, SASL_LOGIN_DONE);
        assert_false(has_answer);
    }
    snprintf(told, size, "%s",
             ours == SASL_LOGIN_DONE ? sasl_login_name(login) : sasl_login_error(login));
    buf_fini(&said);
    buf_fini(&answered);
    sasl_client_free(client);
    sasl_login_free(login);
    return ours;
}

static void test_passwords(void **state)
{
    (void)state;
    static const struct {
        const char *user;
        const char *password;
        const char *told;
        bool is_right;
    } cases[] = {
        { "bob", "bobsecret", "bob", true },
        { "bob", "bobsecre", "wrong password of user bob", false },
        { "bob", "", "wrong password of user bob", false },
        { "bo", "bobsecret", "there is no user bo", false },
        { "bob2", "bobsecret", "there is no user bob2", false },
        { "a@b c", "p\xc3\xbc", "a@b c", true },
        { "a", "p\xc3\xbc", "there is no user a", false },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char told[400];
        enum sasl_outcome outcome = log_in(cases[i].user, cases[i].password, told, sizeof(told));
        assert_string_equal(told, cases[i].told);
        assert_int_equal(outcome, cases[i].is_right ? SASL_LOGIN_DONE : SASL_LOGIN_FAILED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_passwords) };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
