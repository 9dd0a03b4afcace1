// Converts between Datums and cells. No setting of the session may show in a cell: DateStyle would
// put 02/01/2026 into a row. So common types are read from their binary form, and the others are
// printed under fixed settings.
#include "extension.h"

#include "common/shortest_dec.h"
#include "utils/date.h"
#include "utils/guc.h"
#include "utils/jsonb.h"
#include "utils/timestamp.h"

const char *const encoding_names[] = {
    "integer", "boolean", "date",  "timestamp", "decimal", "float32", "float64",
    "text",    "padded",  "bytes", "json",      "label",   "other",
};

Encoding encoding_of(Oid type, Oid collation) {
    // Equal values of such a collation have different bytes, so they cannot be keys.
    if (OidIsValid(collation) && !get_collation_isdeterministic(collation)) return AS_OTHER;
    switch (type) {
    case INT2OID:
    case INT4OID:
    case INT8OID: return AS_INTEGER;
    case BOOLOID: return AS_BOOLEAN;
    case DATEOID: return AS_DATE;
    case TIMESTAMPOID:
    case TIMESTAMPTZOID: return AS_TIMESTAMP;
    case NUMERICOID: return AS_DECIMAL;
    case FLOAT4OID: return AS_FLOAT32;
    case FLOAT8OID: return AS_FLOAT64;
    case TEXTOID:
    case VARCHAROID: return AS_TEXT;
    case BPCHAROID: return AS_PADDED;
    case BYTEAOID: return AS_BYTES;
    case JSONBOID: return AS_JSON;
    case UUIDOID:
    case TIMEOID:
    case INETOID:
    case CIDROID:
    case MACADDROID: return AS_LABEL;
    default: return type_is_enum(type) ? AS_LABEL : AS_OTHER;
    }
}

PG_FUNCTION_INFO_V1(martlet_encoding);
Datum martlet_encoding(PG_FUNCTION_ARGS) {
    Encoding encoding = encoding_of(getBaseType(PG_GETARG_OID(0)), PG_GETARG_OID(1));
    PG_RETURN_TEXT_P(cstring_to_text(encoding_names[encoding]));
}

int fix_settings(void) {
    static const char *const settings[][2] = {
        {"DateStyle", "ISO, MDY"}, {"IntervalStyle", "postgres"}, {"TimeZone", "UTC"},
        {"bytea_output", "hex"},   {"extra_float_digits", "1"},   {"lc_monetary", "C"},
        {"array_nulls", "on"},     {"xmloption", "content"},      {"search_path", "pg_catalog"},
    };
    int level = NewGUCNestLevel();
    for (size_t i = 0; i < lengthof(settings); i++) {
        if (strcmp(GetConfigOption(settings[i][0], false, false), settings[i][1]) == 0) continue;
        set_config_option(settings[i][0], settings[i][1], PGC_USERSET, PGC_S_SESSION,
                          GUC_ACTION_SAVE, true, 0, false);
    }
    return level;
}

static MartletCell integer_cell(int64 value) {
    return (MartletCell){.kind = CELL_INTEGER, .integer = value};
}

static MartletCell bytes_cell(const char *bytes, size_t length) {
    return (MartletCell){.kind = CELL_BYTES, .bytes = bytes, .length = length};
}

static char *value_text(const Column *column, Datum value) {
    if (column->encoding == AS_FLOAT32) return float_to_shortest_decimal(DatumGetFloat4(value));
    if (column->encoding == AS_FLOAT64) return double_to_shortest_decimal(DatumGetFloat8(value));
    Oid function;
    bool is_varlena;
    getTypeOutputInfo(column->type, &function, &is_varlena);
    int level = column->encoding == AS_OTHER ? fix_settings() : 0;
    char *text = OidOutputFunctionCall(function, value);
    if (level) AtEOXact_GUC(true, level);
    return text;
}

MartletCell cell_of(const Column *column, Datum value, bool is_null) {
    if (is_null) return (MartletCell){.kind = CELL_NULL};
    switch (column->encoding) {
    case AS_INTEGER:
        return integer_cell(column->type == INT2OID   ? DatumGetInt16(value)
                            : column->type == INT4OID ? DatumGetInt32(value)
                                                      : DatumGetInt64(value));
    case AS_BOOLEAN: return integer_cell(DatumGetBool(value));
    case AS_DATE: {
        DateADT date = DatumGetDateADT(value);
        return integer_cell(DATE_IS_NOBEGIN(date) ? INT64_MIN
                            : DATE_IS_NOEND(date) ? INT64_MAX
                                                  : date);
    }
    case AS_TIMESTAMP: return integer_cell(DatumGetTimestamp(value));
    case AS_TEXT:
    case AS_PADDED:
    case AS_BYTES: {
        struct varlena *plain = PG_DETOAST_DATUM_PACKED(value);
        int length = VARSIZE_ANY_EXHDR(plain);
        if (column->encoding == AS_PADDED && column->modifier >= 0)
            length = bpchartruelen(VARDATA_ANY(plain), length);
        return bytes_cell(VARDATA_ANY(plain), length);
    }
    default: {
        char *text = value_text(column, value);
        return bytes_cell(text, strlen(text));
    }
    }
}

MartletCell condition_cell(Oid type, Datum value, bool is_null) {
    Column column = {.type = getBaseType(type), .modifier = -1};
    column.encoding = encoding_of(column.type, InvalidOid);
    return cell_of(&column, value, is_null);
}

MartletCell *cells_of(const Table *table, TupleTableSlot *slot) {
    MartletCell *cells = palloc(sizeof(MartletCell) * table->description.column_count);
    slot_getallattrs(slot);
    for (int i = 0; i < table->description.column_count; i++) {
        int offset = table->columns[i].number - 1;
        cells[i] = cell_of(&table->columns[i], slot->tts_values[offset], slot->tts_isnull[offset]);
    }
    return cells;
}

MartletCell *copy_cells(const MartletCell *cells, int count) {
    size_t size = sizeof(MartletCell) * count;
    for (int i = 0; i < count; i++) size += cells[i].length + 1;
    MartletCell *copies = palloc0(size);
    char *next = (char *)(copies + count);
    for (int i = 0; i < count; i++) {
        copies[i] = cells[i];
        if (cells[i].bytes) copies[i].bytes = memcpy(next, cells[i].bytes, cells[i].length);
        next += cells[i].length + 1;
    }
    return copies;
}

static void require_fit(bool fits, int code) {
    if (!fits) ereport(ERROR, errcode(code), errmsg("the value is out of range"));
}

static Datum integer_datum(const Column *column, int64 value) {
    bool is_infinite = value == INT64_MIN || value == INT64_MAX;
    switch (column->type) {
    case INT2OID:
        require_fit(value == (int16)value, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE);
        return Int16GetDatum(value);
    case INT4OID:
        require_fit(value == (int32)value, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE);
        return Int32GetDatum(value);
    case BOOLOID: return BoolGetDatum(value != 0);
    case DATEOID:
        if (is_infinite) return DateADTGetDatum(value < 0 ? DATEVAL_NOBEGIN : DATEVAL_NOEND);
        require_fit(IS_VALID_DATE(value), ERRCODE_DATETIME_VALUE_OUT_OF_RANGE);
        return DateADTGetDatum(value);
    case TIMESTAMPOID:
    case TIMESTAMPTZOID:
        require_fit(is_infinite || IS_VALID_TIMESTAMP(value), ERRCODE_DATETIME_VALUE_OUT_OF_RANGE);
        return TimestampGetDatum(value);
    default: return Int64GetDatum(value);
    }
}

// PostgreSQL would round a number with too many decimal places.
static Datum numeric_datum(const Column *column, const char *text) {
    Datum exact = DirectFunctionCall3(numeric_in, CStringGetDatum(text), 0, Int32GetDatum(-1));
    if (column->modifier < 0) return exact;
    Datum fitted = DirectFunctionCall2(numeric, exact, Int32GetDatum(column->modifier));
    if (!DatumGetBool(DirectFunctionCall2(numeric_eq, exact, fitted)))
        ereport(ERROR, errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE),
                errmsg("the value has too many decimal places"));
    return fitted;
}

Datum datum_of(const Column *column, const MartletCell *cell) {
    if (cell->kind == CELL_INTEGER) return integer_datum(column, cell->integer);
    if (column->encoding == AS_BYTES || (column->encoding == AS_TEXT && column->modifier < 0))
        return PointerGetDatum(cstring_to_text_with_len(cell->bytes, cell->length));
    if (column->encoding == AS_DECIMAL) return numeric_datum(column, cell->bytes);
    Oid function, parameter;
    getTypeInputInfo(column->type, &function, &parameter);
    int level = column->encoding == AS_OTHER ? fix_settings() : 0;
    Datum value = OidInputFunctionCall(function, (char *)cell->bytes, parameter, column->modifier);
    if (level) AtEOXact_GUC(true, level);
    // PostgreSQL cuts off spaces that exceed a varchar, and the value would differ from its keys.
    if (column->encoding == AS_TEXT &&
        VARSIZE_ANY_EXHDR(DatumGetPointer(value)) != (size_t)cell->length)
        ereport(ERROR, errcode(ERRCODE_STRING_DATA_RIGHT_TRUNCATION),
                errmsg("the value is too long with its trailing spaces"));
    return value;
}

// Raises the current error again, with the key of the row if the value is its cause.
static void blame_row(const char *key, const char *column, MemoryContext context) {
    int code = geterrcode();
    if (ERRCODE_TO_CATEGORY(code) != ERRCODE_DATA_EXCEPTION &&
        code != ERRCODE_STATEMENT_TOO_COMPLEX)
        PG_RE_THROW();
    MemoryContextSwitchTo(context);
    ErrorData *cause = CopyErrorData();
    FlushErrorState();
    ereport(ERROR, errcode(code),
            errmsg("the row with key \"%s\" has a value that does not fit column \"%s\"", key,
                   column),
            errdetail_internal("%s", cause->message),
            errhint("Set the column with an UPDATE that does not read it, or correct the value of "
                    "this key through Martlet's HTTP interface."));
}

// The slot refers to memory of the current context.
void fill_slot(const Table *table, const MartletRow *row, TupleTableSlot *slot) {
    MemoryContext context = CurrentMemoryContext;
    volatile int position = 0;
    ExecClearTuple(slot);
    memset(slot->tts_isnull, true, sizeof(bool) * slot->tts_tupleDescriptor->natts);
    PG_TRY();
    {
        for (; position < table->description.column_count; position++) {
            const Column *column = &table->columns[position];
            if (row->cells[position].kind == CELL_NULL) continue;
            slot->tts_values[column->number - 1] = datum_of(column, &row->cells[position]);
            slot->tts_isnull[column->number - 1] = false;
        }
    }
    PG_CATCH();
    {
        blame_row(row->key, table->description.columns[position].name, context);
    }
    PG_END_TRY();
    ExecStoreVirtualTuple(slot);
    slot->tts_tableOid = table->oid;
}
