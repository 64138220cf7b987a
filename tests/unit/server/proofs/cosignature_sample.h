/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A checkpoint and its cosignature (C2SP tlog-cosignature), made with Python's cryptography.
 */
#ifndef UNIT_SERVER_PROOFS_COSIGNATURE_SAMPLE_H
#define UNIT_SERVER_PROOFS_COSIGNATURE_SAMPLE_H

#define SAMPLE_KEY "w/1+a12cf4d1+BAOhB7/zzhC+HXDdGOdLwJln5NYwm6UNXx3chmQSVTG4"
#define SAMPLE_NOTE "reckon.dev/x\n1\nroot\n\n\u2014 reckon.dev/x AAAA\n"
#define SAMPLE_COSIGNATURE                                                                         \
    "\u2014 w/1 "                                                                                  \
    "oSz00QAAAABkGFDL98mTRNduKhaL1VfQfo3/H4iy3ub7UEMCRgpM"                                         \
    "b+CEc+PFdL995ogDhcyqKDelqaLi0sZTxy4gVY6icNVWTUMSCQ==\n"

/* The same signature with another timestamp. */
#define SAMPLE_POSTDATED                                                                           \
    "\u2014 w/1 "                                                                                  \
    "oSz00QAAAABkGFDM98mTRNduKhaL1VfQfo3/H4iy3ub7UEMCRgpM"                                         \
    "b+CEc+PFdL995ogDhcyqKDelqaLi0sZTxy4gVY6icNVWTUMSCQ==\n"

#endif
