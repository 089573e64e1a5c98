/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_INSTALL_PATH_H
#define COMMON_INSTALL_PATH_H

/* Paths of files that are installed with the running program. They are found at run time, because the binary tarball works
 * wherever it is unpacked. The caller frees the results. */

/* Returns the directory with the binary tarball's SASL and OpenSSL modules. Returns NULL if the library that defines the symbol
 * is the system's, which finds its own modules. */
char *install_path_of_modules(const void *symbol);

/* Returns where the package's documentation is, as text for --help. */
char *install_path_of_docs(const char *package);

#endif
