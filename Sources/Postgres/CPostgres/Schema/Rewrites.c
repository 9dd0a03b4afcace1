// The statements that visit all rows of a table in order to validate or write them.
#include "extension.h"

#include "commands/createas.h"
#include "commands/prepare.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/snapmgr.h"

static void check_domains(TupleTableSlot *slot, void **caches, MemoryContext memory) {
    for (int i = 0; i < slot->tts_tupleDescriptor->natts; i++) {
        Oid type = TupleDescAttr(slot->tts_tupleDescriptor, i)->atttypid;
        if (get_typtype(type) == TYPTYPE_DOMAIN)
            domain_check(slot->tts_values[i], slot->tts_isnull[i], type, &caches[i], memory);
    }
}

// A locked table whose rows are checked, and perhaps replaced, without a plan or triggers.
typedef struct {
    DestReceiver receiver;
    EState *estate;
    ResultRelInfo *target;
    Table *table;
    bool replaces_rows;
    MartletRef ref;
    // The scan from which the rows stem, or NULL.
    const MartletRef *source;
    uint64 count;
} Loader;

static void add_row(Loader *loader, TupleTableSlot *slot) {
    check_row(loader->target, slot, loader->estate);
    if (loader->replaces_rows)
        require(martlet_loader_add(loader->ref, cells_of(loader->table, slot), loader->source));
    loader->count++;
}

static bool load_row(TupleTableSlot *slot, DestReceiver *receiver) {
    Loader *loader = (Loader *)receiver;
    CHECK_FOR_INTERRUPTS();
    ResetPerTupleExprContext(loader->estate);
    MemoryContext outer = MemoryContextSwitchTo(GetPerTupleMemoryContext(loader->estate));
    add_row(loader, slot);
    MemoryContextSwitchTo(outer);
    return true;
}

// Of the checks that are NOT VALID, the loader applies only the one named `check`.
static Loader open_loader(Oid oid, bool replaces_rows, const char *check) {
    Relation relation = table_open(oid, NoLock);
    Loader loader = {*None_Receiver, CreateExecutorState(), makeNode(ResultRelInfo),
                     open_table(relation), .replaces_rows = replaces_rows};
    loader.receiver.receiveSlot = load_row;
    InitResultRelInfo(loader.target, relation, 0, NULL, 0);
    skip_unvalidated_checks(loader.target, loader.estate, check);
    if (replaces_rows)
        require(martlet_loader_open(statement_of(loader.estate)->id, loader.table->description.id,
                                    &loader.ref));
    return loader;
}

static void close_loader(Loader *loader) {
    const char *text = loader->table->text;
    if (loader->replaces_rows)
        require(martlet_loader_finish(loader->ref, GetCurrentCommandId(true), &text));
    FreeExecutorState(loader->estate);
    table_close(loader->target->ri_RelationDesc, NoLock);
    CommandCounterIncrement();
    accept_description(loader->table, text);
}

// Checks all rows. With a value, it first computes the last column of each row, which is new.
static void revisit_rows(Oid oid, Node *value, const char *check) {
    change_table(oid, (MartletChange){.kind = check ? CHANGE_WATCH_CHECKS : CHANGE_WATCH_ROWS});
    Loader loader = open_loader(oid, value != NULL, check);
    EState *estate = loader.estate;
    TupleDesc tuple = RelationGetDescr(loader.target->ri_RelationDesc);
    void **domains = palloc0(sizeof(void *) * tuple->natts);
    ExprState *filler = ExecPrepareExpr((Expr *)value, estate);
    TupleTableSlot *slot = MakeSingleTupleTableSlot(tuple, &TTSOpsVirtual);
    MartletRef scan = scan_all_rows(loader.table, estate, all_columns(loader.table),
                                    loader.table->description.column_count - (filler != NULL));
    loader.source = &scan;
    ExprContext *context = GetPerTupleExprContext(estate);
    MemoryContext outer = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
    for (MartletRow row;; ResetExprContext(context)) {
        CHECK_FOR_INTERRUPTS();
        require(martlet_scan_next(scan, &row));
        if (!row.cells) break;
        fill_slot(loader.table, &row, slot);
        context->ecxt_scantuple = slot;
        int last = tuple->natts - 1;
        if (filler) slot->tts_values[last] = ExecEvalExpr(filler, context, &slot->tts_isnull[last]);
        check_domains(slot, domains, estate->es_query_cxt);
        add_row(&loader, slot);
    }
    MemoryContextSwitchTo(outer);
    ExecDropSingleTupleTableSlot(slot);
    close_loader(&loader);
}

void validate_rows(Oid relation) { revisit_rows(relation, NULL, NULL); }

void validate_check(Oid relation, const char *name) { revisit_rows(relation, NULL, name); }

bool has_rows(Oid relation) {
    change_table(relation, (MartletChange){.kind = CHANGE_WATCH_ROWS});
    Table *table = read_table(relation);
    EState *estate = CreateExecutorState();
    MartletRow row;
    require(martlet_scan_next(scan_all_rows(table, estate, all_columns(table), 0), &row));
    FreeExecutorState(estate);
    return row.cells != NULL;
}

void fill_column(Oid oid, AttrNumber number, bool has_check) {
    Relation relation = table_open(oid, NoLock);
    Table *table = open_table(relation);
    const Column *column = &table->columns[table->description.column_count - 1];
    Node *value = redirect_functions(build_column_default(relation, number));
    table_close(relation, NoLock);
    bool is_domain = get_typtype(get_atttype(oid, number)) == TYPTYPE_DOMAIN;
    // As in PostgreSQL, the default of a domain fails only if there is a row.
    if (value && (is_domain || get_attgenerated(oid, number) ||
                  contain_volatile_functions((Node *)expression_planner((Expr *)value)))) {
        revisit_rows(oid, value, NULL);
        return;
    }
    bool is_null = true;
    if (value) {
        EState *estate = CreateExecutorState();
        Datum datum = ExecEvalExprSwitchContext(ExecPrepareExpr((Expr *)value, estate),
                                                GetPerTupleExprContext(estate), &is_null);
        change_table(oid, (MartletChange){.kind = CHANGE_INITIAL_VALUE,
                                          .value = cell_of(column, datum, is_null)});
        FreeExecutorState(estate);
    }
    if (has_check || is_domain || (is_null && column->is_not_null)) validate_rows(oid);
}

Tuplestorestate *take_rows(Oid oid, List *columns, List *values) {
    change_table(oid, (MartletChange){.kind = CHANGE_WATCH_ROWS});
    Relation relation = table_open(oid, NoLock);
    Table *table = open_table(relation);
    TupleDesc converted = CreateTupleDescCopy(RelationGetDescr(relation));
    ListCell *column, *value;
    forboth (column, columns, value, values)
        TupleDescInitEntry(converted, lfirst_int(column), NULL, exprType(lfirst(value)), -1, 0);
    Datum *datums = palloc(sizeof(Datum) * converted->natts);
    bool *nulls = palloc(sizeof(bool) * converted->natts);
    Tuplestorestate *rows = tuplestore_begin_heap(false, false, work_mem);
    EState *estate = CreateExecutorState();
    List *expressions = ExecPrepareExprList((List *)redirect_functions((Node *)values), estate);
    ExprContext *context = GetPerTupleExprContext(estate);
    TupleTableSlot *slot = context->ecxt_scantuple =
        MakeSingleTupleTableSlot(RelationGetDescr(relation), &TTSOpsVirtual);
    MartletRef scan =
        scan_all_rows(table, estate, all_columns(table), table->description.column_count);
    MemoryContext outer = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
    for (MartletRow row;; ResetExprContext(context)) {
        CHECK_FOR_INTERRUPTS();
        require(martlet_scan_next(scan, &row));
        if (!row.cells) break;
        fill_slot(table, &row, slot);
        memcpy(datums, slot->tts_values, sizeof(Datum) * converted->natts);
        memcpy(nulls, slot->tts_isnull, sizeof(bool) * converted->natts);
        forboth (column, columns, value, expressions) {
            int at = lfirst_int(column) - 1;
            datums[at] = ExecEvalExpr(lfirst(value), context, &nulls[at]);
        }
        tuplestore_putvalues(rows, converted, datums, nulls);
    }
    MemoryContextSwitchTo(outer);
    ExecDropSingleTupleTableSlot(slot);
    FreeExecutorState(estate);
    table_close(relation, NoLock);
    return rows;
}

void put_rows(Oid relation, Tuplestorestate *rows) {
    Loader loader = open_loader(relation, true, NULL);
    TupleTableSlot *slot = MakeSingleTupleTableSlot(
        RelationGetDescr(loader.target->ri_RelationDesc), &TTSOpsMinimalTuple);
    while (tuplestore_gettupleslot(rows, true, false, slot)) load_row(slot, &loader.receiver);
    ExecDropSingleTupleTableSlot(slot);
    tuplestore_end(rows);
    close_loader(&loader);
}

static List *columns_for(TupleDesc result, List *names) {
    if (!result)
        ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
                errmsg("prepared statement is not a SELECT"));
    if (list_length(names) > result->natts)
        ereport(ERROR, errcode(ERRCODE_SYNTAX_ERROR),
                errmsg("too many column names were specified"));
    List *columns = NIL;
    for (int i = 0; i < result->natts; i++) {
        Form_pg_attribute each = TupleDescAttr(result, i);
        char *name = i < list_length(names) ? strVal(list_nth(names, i)) : NameStr(each->attname);
        columns = lappend(columns,
                          makeColumnDef(name, each->atttypid, each->atttypmod, each->attcollation));
    }
    return columns;
}

static void run_query(const Command *command, Query *query, DestReceiver *receiver) {
    if (query->utilityStmt) {
        ParseState *parser = make_parsestate(NULL);
        ExecuteStmt *execute = castNode(ExecuteStmt, query->utilityStmt);
        parser->p_sourcetext = command->text;
        redirect_raw_calls((Node *)execute->params, NULL);
        ExecuteQuery(parser, execute, NULL, command->parameters, receiver, NULL);
        return;
    }
    PlannedStmt *plan =
        pg_plan_query(linitial(QueryRewrite(query)), command->text, 0, command->parameters);
    QueryDesc *run = CreateQueryDesc(plan, command->text, GetActiveSnapshot(), InvalidSnapshot,
                                     receiver, command->parameters, command->environment, 0);
    ExecutorStart(run, 0);
    ExecutorRun(run, ForwardScanDirection, 0, true);
    ExecutorFinish(run);
    ExecutorEnd(run);
    FreeQueryDesc(run);
}

bool handle_create_table_as(const Command *command, CreateTableAsStmt *statement) {
    IntoClause *into = statement->into;
    if (statement->objtype != OBJECT_TABLE || !is_created_in_martlet(into->rel)) return false;
    if (CreateTableAsRelExists(statement)) return true;
    Query *query = castNode(Query, statement->query);
    CreateStmt *create = makeNode(CreateStmt);
    create->relation = into->rel;
    create->oncommit = into->onCommit;
    create->options = into->options;
    create->tablespacename = into->tableSpaceName;
    create->accessMethod = into->accessMethod;
    if (query->utilityStmt) FetchPreparedStatement(((ExecuteStmt *)query->utilityStmt)->name, true);
    create->tableElts = columns_for(query->utilityStmt ? UtilityTupleDescriptor(query->utilityStmt)
                                                       : ExecCleanTypeFromTL(query->targetList),
                                    into->colNames);
    if (!handle_create_table(command, create)) return false;
    if (into->skipData) return true;
    PushCopiedSnapshot(GetActiveSnapshot());
    UpdateActiveSnapshotCommandId();
    Loader loader = open_loader(RangeVarGetRelid(into->rel, NoLock, false), true, NULL);
    run_query(command, query, &loader.receiver);
    close_loader(&loader);
    PopActiveSnapshot();
    if (command->completion) SetQueryCompletion(command->completion, CMDTAG_SELECT, loader.count);
    return true;
}
