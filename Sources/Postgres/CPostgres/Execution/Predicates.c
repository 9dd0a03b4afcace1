// Evaluates the predicates and expressions of indexes for Swift, so that writes, builds and checks
// agree.
//
// An error must not cross Swift's frames. It is kept here, and raised again when they have ended.
#include "extension.h"

#include "utils/bytea.h"
#include "utils/float.h"
#include "utils/guc.h"
#include "utils/xml.h"

typedef struct {
    MartletFormula source;
    Table *table;
    ExprState *state;
    ExprContext *context;
    // The type of an expression's values.
    Column result;
} Formula;

// The formulas that this transaction has compiled, and their memory.
static List *formulas;
static MemoryContext memory;
static ErrorData *predicate_error;

void forget_predicates(void) {
    formulas = NIL;
    predicate_error = NULL;
    if (memory) MemoryContextReset(memory);
}

static void require_own_locale(const Table *table, const char *index) {
    const MartletPath *path = path_named(table, index);
    if (path && !has_own_locale(&path->clauses))
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("index \"%s\" was created in a database with another locale", index),
                errdetail("Its entries follow the locale \"%s\".", path->clauses.locale),
                errhint("Use a database with that locale, or create the index again with a "
                        "collation that all servers have."));
}

static bool is_same(const MartletFormula *left, const MartletFormula *right) {
    return left->is_predicate == right->is_predicate && strcmp(left->text, right->text) == 0 &&
           strcmp(left->index, right->index) == 0 && strcmp(left->table, right->table) == 0 &&
           strcmp(left->schema, right->schema) == 0;
}

static Formula *compile(const MartletFormula *source) {
    ListCell *cell;
    foreach (cell, formulas)
        if (is_same(&((Formula *)lfirst(cell))->source, source)) return lfirst(cell);
    if (!memory)
        memory = AllocSetContextCreate(TopMemoryContext, "Martlet indexes", ALLOCSET_DEFAULT_SIZES);
    MemoryContext outer = MemoryContextSwitchTo(memory);
    Oid oid = table_described_as(source->schema, source->table);
    Relation relation = table_open(oid, AccessShareLock);
    Formula *new = palloc0(sizeof(Formula));
    new->source = (MartletFormula){pstrdup(source->schema), pstrdup(source->table),
                                   pstrdup(source->index), pstrdup(source->text),
                                   source->is_predicate};
    new->table = open_table(relation);
    require_own_locale(new->table, source->index);
    if (source->is_predicate) {
        new->state = ExecInitQual(read_predicate(oid, source->text, 1), NULL);
    } else {
        Node *expression = read_expression(oid, source->text, 1);
        new->result = column_for(expression);
        new->state = ExecInitExpr((Expr *)expression, NULL);
    }
    new->context = CreateStandaloneExprContext();
    new->context->ecxt_scantuple =
        MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(relation)), &TTSOpsVirtual);
    table_close(relation, NoLock);
    formulas = lappend(formulas, new);
    MemoryContextSwitchTo(outer);
    return new;
}

static MartletCell evaluate(const Formula *formula, const MartletCell *cells, int count) {
    if (count != formula->table->description.column_count)
        elog(ERROR, "a row of table \"%s\" has %d columns", formula->source.table, count);
    ExprContext *context = formula->context;
    ResetExprContext(context);
    MemoryContext outer = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
    TupleTableSlot *slot = ExecStoreAllNullTuple(context->ecxt_scantuple);
    for (int i = 0; i < count; i++) {
        const Column *column = &formula->table->columns[i];
        if (cells[i].kind == CELL_NULL) continue;
        slot->tts_values[column->number - 1] = datum_of(column, &cells[i]);
        slot->tts_isnull[column->number - 1] = false;
    }
    MartletCell result = {.kind = CELL_INTEGER};
    if (formula->source.is_predicate) {
        result.integer = ExecQual(formula->state, context);
    } else {
        bool is_null;
        Datum value = ExecEvalExpr(formula->state, context, &is_null);
        result = cell_of(&formula->result, value, is_null);
    }
    MemoryContextSwitchTo(outer);
    return result;
}

// Casts to text, quote_ident and xmlelement count as immutable, but follow these settings. A write
// computes the old entry of its row again, and would leave it behind if the result differed.
static bool has_unusual_output(void) {
    return bytea_output != BYTEA_OUTPUT_HEX || extra_float_digits <= 0 || quote_all_identifiers ||
           xmlbinary != XMLBINARY_BASE64;
}

bool martlet_host_evaluate(const MartletFormula *formula, const MartletCell *cells, int count,
                           MartletCell *result) {
    MemoryContext context = CurrentMemoryContext;
    if (predicate_error) return false;
    PG_TRY();
    {
        int level = has_unusual_output() ? fix_syntax() : 0;
        *result = evaluate(compile(formula), cells, count);
        if (level) AtEOXact_GUC(true, level);
    }
    PG_CATCH();
    {
        MemoryContextSwitchTo(context);
        predicate_error = CopyErrorData();
        FlushErrorState();
    }
    PG_END_TRY();
    return !predicate_error;
}

ErrorData *take_predicate_error(void) {
    ErrorData *error = predicate_error;
    predicate_error = NULL;
    return error;
}
