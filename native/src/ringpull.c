#include "ringpull.h"

#include <stdio.h>

#include "sha256.h"

static const struct sha256_way *way = &sha256_portable;
static sha256_lanes *sixteen;
static char name[32];

/* Asked once: in a virtual machine each cpuid costs thousands of cycles. */
__attribute__((constructor)) static void choose(void) {
    const struct sha256_way *accelerated = sha256_accelerated();
    const struct sha256_way *best = accelerated ? accelerated : sha256_avx2(1);
    if (best) {
        way = best;
    }
    sixteen = sha256_sixteen();
    snprintf(name, sizeof name, "%s%s", way->name, sixteen ? " and avx-512" : "");
}

int ringpull_version(void) {
    return RINGPULL_VERSION;
}

const char *ringpull_instructions(void) {
    return name;
}

void ringpull_sha256(uint8_t *values, const uint8_t *data, size_t stride, size_t blocks, int lanes) {
    while (lanes > 0) {
        int now = 1;
        if (lanes >= 16 && sixteen) {
            sixteen(values, data, stride, blocks);
            now = 16;
        } else if (lanes > 1) {
            now = way->several(values, data, stride, blocks, lanes);
        } else {
            way->one(values, data, stride, blocks);
        }
        values += now * VALUE_BYTES;
        data += (size_t)now * stride;
        lanes -= now;
    }
}
