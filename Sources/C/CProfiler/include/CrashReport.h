// Writes one line to standard error when a fault ends the process.
#pragma once

// Placeholders in the prepared line. The space in the last one makes logfmt quote it.
#define CRASH_TIME "@time"
#define CRASH_SIGNAL "@signal"
#define CRASH_STACK "@the stack"

// Installs the signal handlers at its first call, and keeps a copy of the line.
void crash_report_prepare(const char *line);
