/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_INSTALL_PATH_H
#define COMMON_INSTALL_PATH_H

/* Locates files that are installed together with the running program. The paths are computed at run
 * time, because the binary tarball must work wherever it is unpacked. The caller frees the returned
 * strings. */

/* Returns the directory that holds the SASL and OpenSSL modules shipped in the binary tarball.
 * `symbol` is the address of a function in the library that will load the modules. Returns NULL if
 * the program uses the system's copy of that library, because the system's copy finds its own
 * modules. */
char *install_path_of_modules(const void *symbol);

/* Returns the location of the package's documentation, as text for the output of --help. */
char *install_path_of_docs(const char *package);

#endif
