/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_TREE_MUTANT_H
#define SERVER_TREE_MUTANT_H

/*
 * Planted bugs, named after the rules that they break. They are in the simulator's own build only (make
 * sim-mutants), which must find each of them: MUTANT(S1) is the constant false everywhere else.
 */

enum { MUTANT_PATIENCE_MS = 4000 }; /* after which E13 and E14 give up */

#ifdef ZAB_MUTANTS

enum zab_mutant {
    MUTANT_NONE,
    MUTANT_D1, /* a member whose disk came back empty votes */
    MUTANT_D2, /* members.next is not read: who has seen other members votes without them */
    MUTANT_D3, /* a disk that hangs is waited for */
    MUTANT_D4, /* a restored ensemble goes on in the epoch of its backup */
    MUTANT_D5, /* ephemerals are restored */
    MUTANT_D7, /* a quorum that needs an emptied member takes the next epoch, which may be in use */
    MUTANT_D9, /* a member in doubt counts like any other */
    MUTANT_D10, /* the log does not move the mark */
    MUTANT_D11, /* an only voter starts although its log ends before the mark */
    MUTANT_E1,  /* an accepted epoch is not saved */
    MUTANT_E2,  /* currentEpoch is saved when NEWLEADER comes, before the history is durable */
    MUTANT_E3,  /* the names of the epoch files are not durable */
    MUTANT_E5,  /* a leader does not step aside for a follower that is ahead */
    MUTANT_E6,  /* a leader serves before a quorum has its history */
    MUTANT_E8,  /* an epoch goes on when its zxids are used up */
    MUTANT_E10, /* a learner keeps dialling an elected server that votes in a later round */
    MUTANT_E11, /* an unreachable winner without a txn votes for itself again */
    MUTANT_E12, /* the reconnect pause keeps growing while one leader after another fails */
    MUTANT_E13, /* a learner gives up dialling after 4 s */
    MUTANT_E14, /* a winner that no voter has reached yields after 4 s */
    MUTANT_E15, /* a voter drops a candidate that gets no quorum */
    MUTANT_E16, /* a vote still counts after its sender has turned to another leader */
    MUTANT_E17, /* the reconnect pause grows although the leaders were at fault */
    MUTANT_F1,  /* who starts with another zoo.cfg takes its members for those in force */
    MUTANT_F2, /* a leader begins an epoch for the members in its file without a quorum of the old ones */
    MUTANT_F3,   /* an observer saves #heeded when its zoo.cfg catches up, so old files seem new */
    MUTANT_F8,   /* a member record that is older than the data is trusted */
    MUTANT_F12,  /* the survivor of force-members does not invite the members that have returned */
    MUTANT_F14,  /* a serving member accepts an invitation, whatever it has acknowledged */
    MUTANT_F18,  /* a member starts without the other voters of its record */
    MUTANT_I1,   /* database identities are not compared */
    MUTANT_I5,   /* a server with data follows a leader without any, if its own zxid is higher */
    MUTANT_I6,   /* a history that began on an emptied disk is continued by a DIFF */
    MUTANT_H2,   /* what clients want during a hand-over is forgotten */
    MUTANT_H3,   /* what a learner has sent on is sent again, though it is committed */
    MUTANT_K1,   /* txns are delivered during a recess */
    MUTANT_K2,   /* after a recess, writes that the history has are submitted again */
    MUTANT_K3,   /* a move does not close the session's earlier connection */
    MUTANT_K4,   /* a resumed connection writes before its move is delivered */
    MUTANT_K5,   /* a server without contact keeps connections beyond their sessions */
    MUTANT_P1,   /* a silent leader is awaited for syncLimit */
    MUTANT_P2,   /* a learner leaves a silent leader without asking a quorum */
    MUTANT_P3,   /* a winner that stalls is awaited although the former leader is back */
    MUTANT_P4,   /* the patience ignores what an election would cost */
    MUTANT_R1,   /* a change of the members is committed by a quorum of the old ones alone */
    MUTANT_S1,   /* NEWLEADER is acked while the history is still on its way to the disk */
    MUTANT_S2,   /* proposals are acked before NEWLEADER */
    MUTANT_S3,   /* a commit between the ack of NEWLEADER and UPTODATE is dropped */
    MUTANT_S4,   /* gaps are taken, and the window for learners has some */
    MUTANT_S5,   /* the tree that came as SNAP counts before it is durable */
    MUTANT_S6,   /* what is proposed while a learner synchronises is not sent; it takes the gap */
    MUTANT_S8,   /* a log with a gap is taken for a whole one */
    MUTANT_S10,  /* a log is cut before the files behind it are removed */
    MUTANT_S11,  /* an election begins before the log has settled */
    MUTANT_S12,  /* memory keeps a tree that the disk does not have */
    MUTANT_S13,  /* a txn is applied before it is in the own log */
    MUTANT_L6,   /* snapshots are fuzzy */
    MUTANT_W1,   /* a session that is being closed may still write */
    MUTANT_W2,   /* requests are checked against what is committed, not what is under way */
    MUTANT_W3,   /* the leader does not hear what sessions do on followers */
    MUTANT_W4,   /* a leader calls a session expired without asking a quorum */
    MUTANT_W5,   /* a client that has seen more than this server is welcome */
    MUTANT_W6,   /* a session that has moved may still write at its old server */
    MUTANT_W8,   /* watches that are set again do not look at what has changed */
    MUTANT_W11,  /* a read does not wait for the own writes in front of it */
    MUTANT_SYNC, /* a sync is answered without asking a quorum */
    MUTANT_COUNT,
};

extern enum zab_mutant zab_mutant; /* the one at work; set before the first step */
#define MUTANT(name) (zab_mutant == MUTANT_##name)
#define IS_MUTATED (zab_mutant != MUTANT_NONE)

#else
#define MUTANT(name) 0
#define IS_MUTATED 0
#endif

#endif
