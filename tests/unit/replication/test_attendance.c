/* SPDX-License-Identifier: Apache-2.0 */
/* What servers know of one another: 3 leads 1 and 2, and 4 observes. */
#include "server/core/attendance.h"

#include "tests/unit/zab_world.h"

/* What the last step tells the learner on this link in a PING. */
static struct slice told_to(const struct fixture *f, int64_t link)
{
    struct quorum_packet p;
    for (int i = 0; i < f->z.action_count; i++) {
        if (f->z.actions[i].link == link && decode(f, i, &p) && p.type == ZAB_PING) {
            return p.data;
        }
    }
    fail_msg("no PING to link %d", (int)link);
    return SLICE_NULL;
}

static void test_the_leader_tells_who_follows(void **state)
{
    (void)state;
    struct fixture f;
    lead_ours(&f);
    join(&f, -2, 2, 4); /* on its way in */
    tick(&f, TICK_MS / 2);
    assert_int_equal(attendance_of(&f.z, 1), ATTENDANCE_SYNCED);
    assert_int_equal(attendance_of(&f.z, 2), ATTENDANCE_SYNCING);
    assert_int_equal(attendance_of(&f.z, 4), ATTENDANCE_AWAY);
    struct slice told = told_to(&f, -1);
    assert_int_equal(told.len, 18);
    assert_memory_equal(told.data, "\0\0\0\0\0\0\0\1\1\0\0\0\0\0\0\0\2\0", 18);
    ack_epoch(&f, -2, 4, 0x40000000a);
    tick(&f, TICK_MS / 2);
    assert_int_equal(slice_size(told_to(&f, -2)), 0); /* it is Apache's */
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = -2 });
    assert_int_equal(attendance_of(&f.z, 2), ATTENDANCE_AWAY);
    fini(&f);
}

static void test_a_follower_knows_what_it_was_told_last(void **state)
{
    (void)state;
    static const uint8_t told[] = "\0\0\0\0\0\0\0\1\1\0\0\0\0\0\0\0\2\0\0\0\0";
    struct fixture f;
    follow_to_broadcast(&f, 1);
    assert_int_equal(attendance_of(&f.z, 2), ATTENDANCE_UNKNOWN);
    receive_from(&f, f.link, ZAB_PING, 0, (struct slice){ told, 18 });
    assert_int_equal(attendance_of(&f.z, 2), ATTENDANCE_SYNCING);
    assert_int_equal(attendance_of(&f.z, 4), ATTENDANCE_AWAY);
    receive_from(&f, f.link, ZAB_PING, 0,
                 (struct slice){ told, 21 }); /* a later version may say more */
    assert_int_equal(attendance_of(&f.z, 4), ATTENDANCE_AWAY);
    receive(&f, ZAB_PING, 0); /* Apache's leader */
    assert_int_equal(attendance_of(&f.z, 2), ATTENDANCE_UNKNOWN);
    receive_from(&f, f.link, ZAB_PING, 0, (struct slice){ told, 18 });
    step(&f, (struct zab_event){ .type = ZAB_ON_LINK_DOWN, .link = f.link });
    assert_int_equal(attendance_of(&f.z, 2), ATTENDANCE_UNKNOWN);
    fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_leader_tells_who_follows),
        cmocka_unit_test(test_a_follower_knows_what_it_was_told_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
