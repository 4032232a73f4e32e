// Preloaded into PostgreSQL, this makes its disk slow. PostgreSQL's working directory is its data directory. While the
// file slow-sync is there, fdatasync waits for as many milliseconds as the file says.
#define _GNU_SOURCE
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

static int delay_ms(void) {
    int ms = 0;
    FILE *file = fopen("slow-sync", "r");
    if (file != NULL) {
        if (fscanf(file, "%d", &ms) != 1) {
            ms = 0;
        }
        fclose(file);
    }
    return ms;
}

int fdatasync(int fd) {
    for (int waited = 0; waited < delay_ms(); waited += 10) {
        usleep(10000);
    }
    return (int)syscall(SYS_fdatasync, fd);
}
