/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_VERIFY_H
#define SERVER_COMMANDS_VERIFY_H

/*
 * `zkserver verify HOST:PORT HOST:PORT`: compares the trees of two servers (zkserver(8)).
 * Command line and report; verify_walk.h does the work.
 */

/* argv[0] is what --help calls the command. Returns the exit status: 0 equal, 1 different, 2 not
 * compared, or not all of it. */
int verify_main(int argc, char **argv);

#endif
