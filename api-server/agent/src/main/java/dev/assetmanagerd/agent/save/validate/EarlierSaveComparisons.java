package dev.assetmanagerd.agent.save.validate;

import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What validation needs to know about the bytes of earlier saves. {@link SaveWithAncestors} says
 * for which files.
 *
 * @param parentData the ranges of the parent's files that are not holes, by name. A file is absent
 *     if this host lacks it
 * @param differentLinks the names of the hard links whose bytes differ from those of the origin's
 *     file
 */
public record EarlierSaveComparisons(
    Map<String, List<Data>> parentData, Set<String> differentLinks) {}
